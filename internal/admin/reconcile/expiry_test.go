package reconcile

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

func (f *fork) expire(subject string) erasure.SubjectID {
	id, _, err := f.node.Subjects().Identify(f.Context(), subject)
	f.must(err)
	_, err = f.node.Subjects().Replay(f.Context(), id, erasure.Status{}.ExpiredThrough(0))
	f.must(err)
	return id
}

func TestExpiryChangesOnlyReadsOfExpiredValues(t *testing.T) {
	f := newFork(t, common, "unused=1", "")
	f.putFor("ann", "b")
	f.putFor("bob", "q")
	bob := f.expire("bob")
	f.putFor("bob", "q")
	f.lose("k=1?b i=1?q")
	f.expire("ann")
	_, err := f.node.Subjects().SetHold(f.Context(), bob, true) // repeats an expiry that has left q
	f.must(err)
	f.must(f.append(Unchanged))
	f.want("i=1", 1)
}

func TestLostHoldsAreNotTakenForExpiries(t *testing.T) {
	person := erasure.SubjectID{1}
	pending := erasure.Status{}.ExpiredThrough(0)
	complete := erasure.Status{Erased: pending.Erased, Destroyed: pending.Erased}
	hold := erasure.Status{Hold: true}
	r := writeReader{expiring: map[erasure.SubjectID]bool{}}
	for _, step := range []struct {
		name   string
		id     erasure.SubjectID
		status erasure.Status
		want   State
	}{
		{"closed period", erasure.PeriodMarker, complete, Expiry},
		{"expiry", person, pending, Expiry},
		{"its completion", person, complete, Expiry},
		{"hold", person, complete.Merge(hold), SubjectChange},
		{"release", person, complete, SubjectChange},
		{"erasure", person, erasure.Status{Erased: erasure.Period(1).FirstGeneration()}, SubjectChange},
		{"tenant's hold", erasure.HoldMarker("acme"), hold, SubjectChange},
		{"tenant's release", erasure.HoldMarker("acme"), erasure.Status{}, SubjectChange},
	} {
		if got := r.classifyStatus(step.id, step.status.Encode()); got != step.want {
			t.Errorf("%s: got %s, want %s", step.name, got, step.want)
		}
	}
}

func TestLostRetentionIsNotTakenForProgress(t *testing.T) {
	tail := &Tail{TailHeader: new(recovery.TailHeader)}
	tail.Reserved = "scribe/audit/"
	for value, want := range map[string]State{
		`{"tenant":"acme","retention":{"months":12}}`:                     KeyChange,
		`{"tenant":"acme","retention":{"months":2},"progress_only":true}`: Expiry,
	} {
		e := &recovery.TailEntry{Value: []byte(value)}
		e.Key = []byte("scribe/audit/keys/tenants/acme")
		if got := tail.initialState(e); got != want {
			t.Errorf("%s: got %s, want %s", value, got, want)
		}
	}
}
