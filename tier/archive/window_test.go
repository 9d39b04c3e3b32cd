package archive_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// windowOf encodes the writes from seq from to seq to. Every tenth one ends a part.
func windowOf(from, to uint64) []byte {
	var writes []*manifest.KeyedWrite
	for seq := from; seq < to; seq++ {
		writes = append(writes, &manifest.KeyedWrite{Key: fmt.Sprint(seq), FirstSeq: seq, Count: 1, Leaf: merkle.Hash{byte(seq % 10)}})
	}
	return manifest.EncodeKeyedWrites(writes)
}

func TestSlidingWindowSharesItsParts(t *testing.T) {
	store := objstore.NewMem(objstore.MemOptions{})
	for _, step := range []struct{ from, to, added uint64 }{{0, 0, 0}, {0, 9, 0}, {0, 100, 9}, {1, 101, 1}, {2, 102, 0}, {35, 135, 3}} {
		whole, added := windowOf(step.from, step.to), uint64(0)
		split, parts, err := archive.SplitWindow(whole)
		testkit.NoError(t, err)
		w, err := archive.ParseWindow(split)
		testkit.NoError(t, err)
		for i, part := range parts {
			_, isNew, err := objstore.PutSame(t.Context(), store, w.Parts[i].Name(), objstore.BytesBody(part), objstore.PutOptions{})
			if testkit.NoError(t, err); isNew {
				added++
			}
		}
		if got, err := w.Read(t.Context(), store); err != nil || !bytes.Equal(got, whole) || added != step.added {
			t.Errorf("%+v: added %d parts, and read %d of %d bytes, %v", step, added, len(got), len(whole), err)
		}
		if _, err := manifest.CountKeyedWrites(split); (err != nil) != (len(parts) > 0) {
			t.Errorf("%+v: a decoder of whole windows returns %v", step, err)
		}
	}
}

func FuzzParseWindow(f *testing.F) {
	split, _, err := archive.SplitWindow(windowOf(0, 25))
	testkit.NoError(f, err)
	f.Add(split)
	f.Fuzz(func(t *testing.T, field []byte) {
		if w, err := archive.ParseWindow(field); err == nil && len(w.Parts) > len(field)/merkle.HashSize {
			t.Fatalf("%d bytes have %d parts", len(field), len(w.Parts))
		}
	})
}
