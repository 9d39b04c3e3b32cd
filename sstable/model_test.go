package sstable

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sort"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// model is the reference for a Table: a segment as a sorted slice.
type model struct {
	first   uint64
	entries []Entry // in segment order
	bySeq   []int   // ordinals
	nodes   []merkle.Hash
}

// newModel takes entries in seq order, assigns their seqs and hashes, and sorts them.
func newModel(first uint64, entries []Entry) *model {
	m := &model{first: first, entries: entries, bySeq: make([]int, len(entries))}
	for i := range entries {
		e := &entries[i]
		e.Seq = first + uint64(i)
		e.ValueSize = uint64(len(e.Value))
		e.ValueHash = sha256.Sum256(e.Value)
		e.Leaf = e.LeafHash()
	}
	sort.Slice(entries, func(i, j int) bool {
		a, b := &entries[i], &entries[j]
		if sa, sb := a.Op == tlog.OpSegment, b.Op == tlog.OpSegment; sa || sb {
			return sa && !sb || sa && a.Seq < b.Seq
		}
		return compareKeySeq(a.Key, a.Seq, b.Key, b.Seq) < 0
	})
	for i := range entries {
		m.bySeq[entries[i].Seq-first] = i
	}
	return m
}

func put(key string, value []byte) Entry {
	return Entry{Record: tlog.Record{Op: tlog.OpPut, Time: 1_700_000_000_000_000, Key: []byte(key)}, Value: value}
}

func del(key string) Entry {
	return Entry{Record: tlog.Record{Op: tlog.OpDelete, Time: 1_700_000_000_000_000, Key: []byte(key)}}
}

func segmentEntry(first, last uint64) Entry {
	d := tlog.Descriptor{FirstSeq: first, LastSeq: last, Entries: last - first + 1}
	e := put(d.ID(), d.Append(nil))
	e.Op = tlog.OpSegment
	return e
}

// drawModel draws a segment with every kind of entry that the format treats specially.
func drawModel(t *rapid.T) *model {
	deep := bytes.Repeat([]byte("deep/"), 819)
	keys := rapid.SliceOfN(rapid.OneOf(
		rapid.SliceOfN(rapid.Byte(), 1, 6),
		rapid.SliceOfN(rapid.SampledFrom([]byte{0, 'a', 0xff}), 1, 5),
		rapid.Map(rapid.SliceOfN(rapid.Byte(), 1, 1), func(b []byte) []byte { return append(slices.Clip(deep), b...) }),
	), 1, 25).Draw(t, "keys")
	value := rapid.OneOf(
		rapid.Just([]byte{}),
		rapid.SliceOfN(rapid.Byte(), 1, 40),
		rapid.Map(rapid.IntRange(100, 3000), func(n int) []byte { return bytes.Repeat([]byte("scribe"), n/6) }),
	)
	onlySegments := rapid.IntRange(0, 15).Draw(t, "onlySegments") == 0
	n := rapid.OneOf(rapid.IntRange(1, 3), rapid.IntRange(1, 60), rapid.IntRange(1, 60),
		rapid.IntRange(250, 290)).Draw(t, "n")
	entries := make([]Entry, n)
	now := rapid.Int64Range(-5, 1<<50).Draw(t, "time")
	for i := range entries {
		kind := rapid.IntRange(0, 9).Draw(t, "kind")
		key := string(rapid.SampledFrom(keys).Draw(t, "key"))
		switch {
		case kind == 0 || onlySegments:
			entries[i] = segmentEntry(uint64(i), uint64(i)+uint64(kind))
		case kind == 1:
			entries[i] = del(key)
		default:
			entries[i] = put(key, value.Draw(t, "value"))
			entries[i].ContentType = rapid.SampledFrom([]string{"", "text/plain", "image/png"}).Draw(t, "type")
		}
		if kind == 2 && !onlySegments {
			entries[i].Principal = "someone"
		}
		now += int64(kind)
		entries[i].Time = now
	}
	m := newModel(rapid.Uint64Range(0, 1<<60).Draw(t, "first"), entries)
	for range rapid.IntRange(0, 3).Draw(t, "nodes") {
		m.nodes = append(m.nodes, merkle.LeafHash([]byte{byte(len(m.nodes))}))
	}
	return m
}

func (m *model) last() uint64 { return m.first + uint64(len(m.entries)) - 1 }

// build writes the model's segment.
func (m *model) build(t testing.TB, opts WriterOptions) ([]byte, Info) {
	t.Helper()
	var buf bytes.Buffer
	w, err := NewWriter(&buf, m.first, m.last(), opts)
	if err != nil {
		t.Fatal(err)
	}
	for i := range m.entries {
		if err := w.Add(&m.entries[i]); err != nil {
			t.Fatal(err)
		}
	}
	w.SetLedgerNodes(m.nodes)
	info, err := w.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return buf.Bytes(), info
}

// withoutSummaries returns a segment file as older versions wrote it.
func withoutSummaries(t testing.TB, file []byte) []byte {
	t.Helper()
	return withSectionsBelow(t, file, sectionSummaryBlocks)
}

func withSectionsBelow(t testing.TB, file []byte, limit uint32) []byte {
	t.Helper()
	return rewriteSections(t, file, limit, func(_ uint32, b []byte) []byte { return b })
}

// rewriteSections returns a file with the same blocks, and with the sections below limit as change
// returns them. change may modify its argument.
func rewriteSections(t testing.TB, file []byte, limit uint32, change func(kind uint32, b []byte) []byte) []byte {
	t.Helper()
	r, err := segfile.Open(segfile.NewBytesSource("test.seg", file))
	if err != nil {
		t.Fatal(err)
	}
	var buf bytes.Buffer
	w, err := segfile.NewWriter(&buf, segfile.WriterOptions{Salt: r.Salt()})
	for w.Offset() < r.BlocksEnd() && err == nil { // placeholders that advance the writer
		end := r.BlocksEnd()
		if w.Offset() < r.MetaOffset() {
			end = r.MetaOffset()
		} else {
			w.BeginMeta()
		}
		n := end - w.Offset() - segfile.BlockOverhead
		if n > segfile.MaxBlockBytes {
			n = segfile.MaxBlockBytes / 2
		}
		_, err = w.AppendRaw(make([]byte, n))
	}
	for kind := uint32(1); kind < limit && err == nil; kind++ {
		if at, ok := r.SectionAt(kind); ok {
			err = w.AddSection(kind, change(kind, bytes.Clone(file[at.Offset:][:at.Length])))
		}
	}
	if _, err := w.Finish(); err != nil {
		t.Fatal(err)
	}
	copy(buf.Bytes(), file[:r.BlocksEnd()])
	return buf.Bytes()
}

func open(t testing.TB, file []byte, opts Options) *Table {
	t.Helper()
	table, err := Open(segfile.NewBytesSource("test.seg", file), opts)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// get models Table.Find. It returns the ordinal of the result, or of where it would be.
func (m *model) get(key []byte, maxSeq uint64) (ordinal int, found bool) {
	for i := range m.entries {
		e := &m.entries[i]
		if e.Op != tlog.OpSegment && compareKeySeq(e.Key, e.Seq, key, maxSeq) >= 0 {
			return i, bytes.Equal(e.Key, key)
		}
	}
	return len(m.entries), false
}

// keyed returns the puts and deletes.
func (m *model) keyed() []Entry {
	return slices.DeleteFunc(slices.Clone(m.entries), func(e Entry) bool { return e.Op == tlog.OpSegment })
}

// scan returns the entries that an Iter with opts yields if it skips no tombstone.
func (m *model) scan(opts IterOptions) []Entry {
	var out []Entry
	for _, e := range m.keyed() {
		isOutside := bytes.Compare(e.Key, opts.Lower) < 0 || opts.Upper != nil && bytes.Compare(e.Key, opts.Upper) >= 0
		if n := len(out); !isOutside && (opts.Until == 0 || e.Seq < opts.Until) && (n == 0 || !bytes.Equal(out[n-1].Key, e.Key)) {
			out = append(out, e)
		}
	}
	if opts.Reverse {
		slices.Reverse(out)
	}
	return slices.DeleteFunc(out, func(e Entry) bool { return e.Seq < opts.Since })
}

// same returns an error describing how got differs from the model's entry.
func same(got, want *Entry, keysOnly, leaf bool) error {
	switch {
	case got.Op != want.Op || got.Seq != want.Seq || got.Time != want.Time || !bytes.Equal(got.Key, want.Key):
		return fmt.Errorf("entry %d %q, want %d %q", got.Seq, got.Key, want.Seq, want.Key)
	case got.ContentType != want.ContentType || got.Principal != want.Principal || got.ValueSize != want.ValueSize:
		return fmt.Errorf("entry %d: %+v, want %+v", got.Seq, got.Record, want.Record)
	case got.ValueHash != (merkle.Hash{}) && got.ValueHash != want.ValueHash:
		return fmt.Errorf("entry %d: value hash %s, want %s", got.Seq, got.ValueHash, want.ValueHash)
	case keysOnly && got.Value != nil:
		return fmt.Errorf("entry %d: has a value of %d bytes", got.Seq, len(got.Value))
	case !keysOnly && (got.Value == nil || !bytes.Equal(got.Value, want.Value)):
		return fmt.Errorf("entry %d: value %.50q, want %.50q", got.Seq, got.Value, want.Value)
	case leaf != (got.Leaf != merkle.Hash{}) || leaf && got.Leaf != want.Leaf:
		return fmt.Errorf("entry %d: leaf %s, want %s", got.Seq, got.Leaf, want.Leaf)
	}
	return nil
}

func isCorrupt(err error) bool {
	var c *vfs.CorruptError
	return errors.As(err, &c)
}
