package node

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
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

// TestFirstWriteHasNewestLevel writes to a new cluster as soon as it is ready.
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
