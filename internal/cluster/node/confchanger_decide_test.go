package node

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/keystore"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

func TestDecideMembership(t *testing.T) {
	const election, probe = 500 * time.Millisecond, 4 * time.Second
	const join, leave = membership.Join, membership.Leave
	objection := errors.New("objection")
	type facts = membershipFacts
	type results = map[changeGuard]guardResult
	waits := membershipDecision{step: waitForChange}
	proposes := membershipDecision{step: proposeChange}
	rejects := func(err error) membershipDecision { return membershipDecision{step: rejectChange, outcome: err} }
	confirms := func(err error) membershipDecision { return membershipDecision{step: confirmChange, outcome: err} }
	objects := func(g changeGuard, age time.Duration) results { return results{g: {objection: objection, age: age}} }

	for _, tt := range []struct {
		name    string
		facts   facts
		results results // the other guards pass
		want    membershipDecision
		lastRun changeGuard
	}{
		{"removal", facts{op: leave}, nil, proposes, guardAppends},
		{"join", facts{op: join}, nil, proposes, guardAppends},
		{"another change is pending", facts{op: leave, isAnyPending: true}, nil, waits, ""},
		{"the pending change has the wanted members", facts{op: leave, isAnyPending: true, isInEffect: true}, nil, waits, ""},
		{"already in effect", facts{op: leave, isInEffect: true}, nil, confirms(nil), ""},
		{"in effect, and then undone by a join", facts{op: leave, wasInEffect: true}, nil, confirms(nil), ""},
		{"invalid", facts{op: leave, targetErr: objection, isAnyPending: true}, nil, confirms(objection), ""},
		{"late reclaim", facts{op: join, isLateReclaim: true, vacates: true}, nil, rejects(errSelfJoin), ""},

		{"join vacates a slot", facts{op: join, vacates: true, targetErr: objection}, objects(guardDisplacement, 0), proposes, guardAppends},
		{"vacating needs a quorum", facts{op: join, vacates: true}, objects(guardQuorum, probe), rejects(objection), guardQuorum},
		{"vacating is pending", facts{op: join, isStarted: true, isAnyPending: true, targetErr: objection}, nil, waits, ""},
		{"join with a private key store", facts{op: join, hasPrivateKeys: true}, nil, rejects(keystore.ErrJoinPrivate), ""},
		{"removal with a private key store", facts{op: leave, hasPrivateKeys: true}, nil, proposes, guardAppends},
		{"join awaits regions", facts{op: join, lacksRegions: true, waited: 3*election - 1}, nil, waits, ""},
		{"join without regions", facts{op: join, lacksRegions: true, waited: 3 * election}, nil, proposes, guardAppends},
		{"displaced member may run", facts{op: join}, results{guardDisplacement: {wait: true}}, waits, guardDisplacement},
		{"displaced member runs", facts{op: join}, objects(guardDisplacement, 0), confirms(objection), guardDisplacement},
		{"removal displaces nobody", facts{op: leave}, objects(guardDisplacement, 0), proposes, guardAppends},

		{"voters may respond", facts{op: leave}, objects(guardQuorum, election), waits, guardQuorum},
		{"voters are down", facts{op: membership.ForceLeave}, objects(guardQuorum, election+1), rejects(objection), guardQuorum},
		{"voters sync slowly", facts{op: leave, isVoterSyncing: true}, objects(guardQuorum, probe), waits, guardQuorum},
		{"voters never sync", facts{op: leave, isVoterSyncing: true}, objects(guardQuorum, probe+1), rejects(objection), guardQuorum},

		{"another key holder may report", facts{op: leave, waited: keyReportWait - 1}, objects(guardSigningKey, 0), waits, guardSigningKey},
		{"last key holder", facts{op: leave, waited: keyReportWait}, objects(guardSigningKey, 0), rejects(objection), guardSigningKey},
		{"last key holder by force", facts{op: membership.ForceLeave}, objects(guardSigningKey, 0), proposes, guardAppends},
		{"key store survey", facts{op: leave}, results{guardKeyStore: {wait: true}}, waits, guardKeyStore},
		{"last holder of the key store", facts{op: leave}, objects(guardKeyStore, 0), rejects(objection), guardKeyStore},

		{"approval may arrive", facts{op: membership.SplitLeave}, objects(guardApproval, failover.ApprovalTimeout-1), waits, guardApproval},
		{"approval is overruled", facts{op: membership.SplitLeave}, objects(guardApproval, failover.ApprovalTimeout), proposes, guardAppends},
		{"removal without approval", facts{op: membership.ForceLeave}, objects(guardApproval, failover.ApprovalTimeout),
			rejects(&nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: "objection"}), guardApproval},
		{"join without approval", facts{op: join}, objects(guardApproval, failover.ApprovalTimeout),
			rejects(&nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "objection"}), guardApproval},

		{"probe in progress", facts{op: leave}, results{guardAppends: {wait: true}}, waits, guardAppends},
		{"probe has failed", facts{op: leave}, objects(guardAppends, 0), rejects(objection), guardAppends},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := tt.facts
			f.electionTimeout, f.probeTime, f.results = election, probe, make(results)

			var lastRun changeGuard
			got := decideMembership(&f)
			for got.step == runGuard {
				lastRun = got.guard
				f.results[got.guard] = tt.results[got.guard]
				got = decideMembership(&f)
			}

			if !reflect.DeepEqual(got, tt.want) || lastRun != tt.lastRun {
				t.Errorf("got %+v after the guard %q, want %+v after %q", got, lastRun, tt.want, tt.lastRun)
			}
		})
	}
}
