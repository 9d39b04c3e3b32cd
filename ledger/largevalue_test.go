package ledger

import (
	"bytes"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/tlog"
)

// TestLargeValuesAreNotCopied when they are the better part of their command, and are when they would hold on to more.
func TestLargeValuesAreNotCopied(t *testing.T) {
	r := newReplica(t, nil)
	large := bytes.Repeat([]byte("v"), 2*memtable.AliasBytes)
	put := func(key string) WriteOp { return WriteOp{Op: tlog.OpPut, Key: []byte(key), Value: large} }
	alone := mustEncode(t, &Command{Ops: []WriteOp{put("alone")}})
	among := mustEncode(t, &Command{Ops: []WriteOp{put("a"), put("b"), put("c")}})
	mustApply(t, r.l, 1, alone)
	mustApply(t, r.l, 2, among)
	for key, want := range map[string]bool{"alone": true, "a": false, "c": false} {
		e, err := r.l.Get([]byte(key), Selector{})
		if err != nil {
			t.Fatal(err)
		}
		aliased := &e.Value[len(e.Value)-1] == &alone[len(alone)-1] || bytes.Contains(among, e.Key) && within(e.Value, among)
		if aliased != want || !bytes.Equal(e.Value, large) {
			t.Errorf("the value of %q lies in its command: %v, want %v", key, aliased, want)
		}
	}
}

// within says whether part is a piece of whole's memory.
func within(part, whole []byte) bool {
	for i := range whole {
		if &whole[i] == &part[0] {
			return true
		}
	}
	return false
}
