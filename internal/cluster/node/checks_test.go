package node

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// checkedPut returns a batch that puts key unless the range from "a" on has changed since size.
func checkedPut(key string, size uint64) *ledger.Command {
	cmd := put(key, "value")
	cmd.IsBatch = true
	cmd.Checks = []ledger.Check{{Key: []byte("a"), IsRange: true,
		Condition: ledger.Condition{Kind: ledger.IfUnchanged, Seqs: []uint64{size}}}}
	return cmd
}

// TestForwardedChecks checks that of two conflicting writes with the same lookups, one is applied.
func TestForwardedChecks(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.levels = map[uint64]uint16{1: identity.Level, 2: identity.Level, 3: identity.Level}
	c.mustWrite(c.leader(), "first", "value")
	n := c.follower()
	c.until("the level rises", func() bool { return n.Status().Level >= ledger.LevelExtended })
	c.awaitEqualLedgers()
	size, deadline := n.Ledger().NextSeq(), c.now.Add(10*time.Second)
	first, second := n.Driver().Begin(checkedPut("b", size), deadline), n.Driver().Begin(checkedPut("c", size), deadline)
	if _, err := c.awaitOutcome(first); err != nil {
		t.Fatal(err)
	}
	if _, err := c.awaitOutcome(second); !errors.As(err, new(*ledger.PreconditionError)) {
		t.Fatalf("the second write: %v", err)
	}
	c.awaitEqualLedgers()
}

// TestFirstWriteHasNewestLevel writes to a new cluster before its feature level has risen.
func TestFirstWriteHasNewestLevel(t *testing.T) {
	n := openNode(t, testOptions(vfs.NewMem()))
	if _, err := n.Write(t.Context(), checkedPut("b", 0)); err != nil {
		t.Fatal(err)
	}
	if e, err := n.Ledger().Get([]byte("b"), ledger.Selector{}); err != nil || e.Batch.Count != 1 {
		t.Fatalf("%+v, %v", e, err)
	}
}

// interruptingContext calls interrupt whenever it is asked for its deadline. A write does
// that between its lookups and its proposal.
type interruptingContext struct {
	context.Context
	interrupt func()
}

func (c interruptingContext) Deadline() (time.Time, bool) {
	c.interrupt()
	return c.Context.Deadline()
}

func TestStaleLookupsAreRetried(t *testing.T) {
	n := openNode(t, testOptions(vfs.NewMem()))
	ctx := interruptingContext{t.Context(), sync.OnceFunc(func() {
		_, err := n.Write(t.Context(), put("0", "outside the range"))
		if _, sealErr := n.Seal(t.Context()); err != nil || sealErr != nil {
			t.Error(err, sealErr)
		}
	})}
	if r, err := n.Write(ctx, checkedPut("b", 0)); err != nil || r.FirstSeq == 0 {
		t.Fatalf("%+v, %v", r, err)
	}
}

func TestChecksBelowTheLevel(t *testing.T) {
	n := openNode(t, testOptions(vfs.NewMem()))
	older := *n.status.Load()
	older.Members.Level = ledger.LevelExtended - 1
	n.submitter.status = new(atomic.Pointer[raft.Status])
	n.submitter.status.Store(&older)
	cmd := checkedPut("b", 0)
	if _, err := n.Write(t.Context(), cmd); !errors.As(err, new(*nodeapi.Unavailable)) {
		t.Fatalf("with a check: %v", err)
	}
	cmd.Checks = nil
	if _, err := n.Write(t.Context(), cmd); err != nil {
		t.Fatal(err)
	}
	if e, err := n.Ledger().Get([]byte("b"), ledger.Selector{}); err != nil || e.Seq != 0 || e.Batch.Count != 0 {
		t.Fatalf("%+v, %v", e, err)
	}
}
