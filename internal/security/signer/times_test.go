package signer

import (
	"errors"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// The leader responds only after a quorum confirms it. It reports the time read before the
// confirmation, and only to queries received before that time.
func TestTimeIsReadBeforeQuorumConfirms(t *testing.T) {
	l, err := ledger.Open(ledger.Options{FS: vfs.NewMem(), Dir: "data", ClusterID: "times", Manual: true})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	st := &raft.Status{Members: raft.Membership{Members: []raft.Member{{ID: 1}, {ID: 2}}}}
	began := time.Unix(1_800_000_000, 0)
	now, done := began, false
	var rejection error
	var sent [][]byte
	d := New(&Host{NodeID: 1, TimeOfDay: func() time.Time { return now },
		Ledger: func() *ledger.Ledger { return l }, Status: func() *raft.Status { return st },
		Confirm: func(time.Time) func() (error, bool) { return func() (error, bool) { return rejection, done } },
		Send:    func(_ uint64, b []byte) bool { sent = append(sent, b); return true },
	}, Options{})
	ask := func(incarnation uint64, responses int) {
		t.Helper()
		d.handleFreshness(2, &clock.FreshnessMessage{Kind: clock.KindFreshnessQuery, FreshnessQuery: clock.FreshnessQuery{Incarnation: incarnation}})
		if d.confirmTime(st, now); len(sent) != responses {
			t.Fatalf("%d responses after query %d, want %d", len(sent), incarnation, responses)
		}
		now = now.Add(time.Minute)
	}
	ask(1, 0)
	done = true
	ask(2, 1)
	if m, err := clock.ParseFreshnessMessage(sent[0]); err != nil || !m.At.Equal(began) || m.Incarnation != 1 {
		t.Fatalf("%+v, %v", m, err)
	}
	rejection = errors.New("no quorum")
	ask(3, 1)
}
