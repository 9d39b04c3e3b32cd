package ledger

import (
	"bytes"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/tlog"
)

// TestLargeValuesAreNotCopied checks that a value is referenced if it is most of its command, and
// copied otherwise.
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
		aliased := &e.Value[len(e.Value)-1] == &alone[len(alone)-1] || bytes.Contains(among, e.Key) && isAliasOf(e.Value, among)
		if aliased != want || !bytes.Equal(e.Value, large) {
			t.Errorf("value of %q aliases its command: %v, want %v", key, aliased, want)
		}
	}
}

// isAliasOf reports whether part points into whole's memory.
func isAliasOf(part, whole []byte) bool {
	for i := range whole {
		if &whole[i] == &part[0] {
			return true
		}
	}
	return false
}
