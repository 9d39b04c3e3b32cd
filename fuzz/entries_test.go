package fuzz

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// entries generates n entries from a seed, with seqs starting at first. They cover every case that
// a segment stores specially: many versions and tombstones of a few keys, long common prefixes,
// large values, content types and principals, and the ledger's own records.
func entries(seed, first uint64, n, largest int) []sstable.Entry {
	random := rand.New(rand.NewPCG(seed, first))
	out := make([]sstable.Entry, n)
	now := int64(1_700_000_000_000_000)
	for i := range out {
		e := &out[i]
		now += random.Int64N(3) * 1000
		e.Op, e.Seq, e.Time = tlog.OpPut, first+uint64(i), now
		e.Key = fmt.Appendf(nil, "%s/%d", [...]string{"a", "accounts/of/people", "z"}[random.IntN(3)], random.IntN(n/3+1))
		switch kind := random.IntN(12); {
		case kind == 0:
			e.Op = tlog.OpDelete
		case kind == 1:
			d := tlog.Descriptor{FirstSeq: first, LastSeq: e.Seq, Entries: e.Seq - first + 1}
			e.Op, e.Key, e.Value = tlog.OpSegment, []byte(d.ID()), d.Append(nil)
		case kind == 2:
			e.ContentType, e.Principal = "text/plain", "somebody"
			fallthrough
		default:
			e.Value = make([]byte, random.IntN(20))
			if kind == 3 {
				e.Value = make([]byte, largest-random.IntN(40))
			}
			for k := range e.Value {
				e.Value[k] = byte('a' + random.IntN(4))
			}
		}
		e.ValueSize, e.ValueHash = uint64(len(e.Value)), sha256.Sum256(e.Value)
		e.Leaf = e.LeafHash()
	}
	return out
}

// segmentOrder sorts entries in segment order.
func segmentOrder(entries []sstable.Entry) []sstable.Entry {
	out := slices.Clone(entries)
	slices.SortFunc(out, func(a, b sstable.Entry) int {
		if sa, sb := a.Op == tlog.OpSegment, b.Op == tlog.OpSegment; sa != sb {
			return map[bool]int{true: -1, false: 1}[sa]
		} else if sa {
			return cmp.Compare(a.Seq, b.Seq)
		}
		return cmp.Or(bytes.Compare(a.Key, b.Key), cmp.Compare(b.Seq, a.Seq))
	})
	return out
}

// differs describes how an entry differs from the expected one, or returns "". It ignores values if
// keysOnly is set.
func differs(got, want *sstable.Entry, keysOnly bool) string {
	switch {
	case got.Op != want.Op || got.Seq != want.Seq || got.Time != want.Time || !bytes.Equal(got.Key, want.Key) ||
		got.ContentType != want.ContentType || got.Principal != want.Principal || got.ValueSize != want.ValueSize:
		return fmt.Sprintf("entry %d, %.40q (op %d, %d bytes) is entry %d, %.40q (op %d, %d bytes)", want.Seq, want.Key, want.Op,
			want.ValueSize, got.Seq, got.Key, got.Op, got.ValueSize)
	case got.ValueHash != (merkle.Hash{}) && want.ValueHash != (merkle.Hash{}) && got.ValueHash != want.ValueHash:
		return fmt.Sprintf("entry %d has value hash %s, not %s", want.Seq, got.ValueHash, want.ValueHash)
	case !keysOnly && !bytes.Equal(got.Value, want.Value):
		return fmt.Sprintf("entry %d has value %.40q, not %.40q", want.Seq, got.Value, want.Value)
	}
	return ""
}

// build writes a segment as the ledger does.
func build(entries []sstable.Entry, opts sstable.WriterOptions) ([]byte, sstable.Info, error) {
	var out bytes.Buffer
	w, err := sstable.NewWriter(&out, entries[0].Seq, entries[len(entries)-1].Seq, opts)
	if err != nil {
		return nil, sstable.Info{}, err
	}
	for _, e := range segmentOrder(entries) {
		if err := w.Add(&e); err != nil {
			return nil, sstable.Info{}, err
		}
	}
	info, err := w.Finish()
	return out.Bytes(), info, err
}
