package ledger

import (
	"bytes"
	"crypto/sha256"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// TestScratchFiles follows the files of a segment's copy in seq order through their life cycle.
func TestScratchFiles(t *testing.T) {
	const entries = 8000
	spare := uint64(1 << 30)
	r := newReplica(t, func(o *Options) {
		o.BlockBytes, o.BlockCacheBytes, o.SpareBytes = 32<<10, 256<<10, func() uint64 { return spare }
	})
	keyOf := func(seq uint64) []byte {
		sum := sha256.Sum256([]byte{byte(seq), byte(seq >> 8)})
		return sum[:8]
	}
	var cmd Command
	for seq := range uint64(entries) {
		cmd.Ops = append(cmd.Ops, WriteOp{Op: tlog.OpPut, Key: keyOf(seq), Value: bytes.Repeat(keyOf(seq), 30)})
	}
	mustApply(t, r.l, 1, mustEncode(t, &cmd))
	mustApply(t, r.l, 2, SealNow())
	if err := flushAll(r.l); err != nil {
		t.Fatal(err)
	}
	mustApply(t, r.l, 3, RecordCommand(r.l.BuiltRoots()[0]).Data)
	if err := flushAll(r.l); err != nil {
		t.Fatal(err)
	}

	readAll := func() {
		t.Helper()
		it, err := r.l.Entries(EntriesOptions{})
		if err != nil {
			t.Fatal(err)
		}
		defer it.Close()
		for seq := range uint64(entries) {
			if !it.Next() || !bytes.Equal(it.Entry().Value, bytes.Repeat(keyOf(seq), 30)) {
				t.Fatalf("entry %d: %v", seq, it.Err())
			}
		}
	}
	wantFiles := func(when string, want int) {
		t.Helper()
		names, _ := r.l.opts.FS.List(r.l.dir.segmentDir())
		if names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, temporarySuffix) }); len(names) != want {
			t.Fatalf("%s: scratch files %q, want %d", when, names, want)
		}
	}

	readAll()
	wantFiles("after a read", 1)
	before := r.l.cache.Stats()
	if _, err := r.l.AppendBundle(nil, 3, merkle.TileWidth); err != nil {
		t.Fatal(err)
	}
	if after := r.l.cache.Stats(); after != before {
		t.Errorf("a bundle read the segment: %+v, then %+v", before, after)
	}
	if !r.l.DropScratch() || r.l.DropScratch() {
		t.Error("DropScratch must report files exactly once")
	}
	wantFiles("after DropScratch", 0)
	readAll()
	wantFiles("after another read", 1)
	r.l.DropScratch()
	spare = 0
	readAll()
	wantFiles("without spare space", 0)
	spare = 1 << 30
	r.l.segments.copies.Forget(r.l.peekView().tables[0].Table)
	readAll()
	wantFiles("with space again", 1)
	r.l.Close()
	wantFiles("after Close", 0)
}
