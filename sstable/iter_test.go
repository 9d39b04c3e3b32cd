package sstable

import (
	"bytes"
	"sort"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/tlog"
)

func drawIterOptions(t *rapid.T, m *model) IterOptions {
	seq := rapid.OneOf(rapid.Just(uint64(0)), rapid.Uint64Range(m.first, m.last()+1))
	opts := IterOptions{
		KeysOnly:   rapid.Bool().Draw(t, "keysOnly"),
		Reverse:    rapid.Bool().Draw(t, "reverse"),
		AllDeletes: rapid.IntRange(0, 3).Draw(t, "allDeletes") == 3,
		Reuse:      rapid.Bool().Draw(t, "reuse"),
		Since:      seq.Draw(t, "since"),
		Until:      seq.Draw(t, "until"),
	}
	bound := rapid.OneOf(rapid.SliceOfN(rapid.SampledFrom([]byte{0, 'a', 0xff}), 0, 4),
		rapid.Map(rapid.SampledFrom(m.entries), func(e Entry) []byte { return e.Key }))
	if rapid.Bool().Draw(t, "lower") {
		opts.Lower = bound.Draw(t, "lowerKey")
	}
	if rapid.Bool().Draw(t, "upper") {
		opts.Upper = bound.Draw(t, "upperKey")
	}
	return opts
}

// checkMove compares the outcome of a move with the first entries of want, and returns the rest.
// Each tombstone must either be yielded or be reported as skipped.
func checkMove(t *rapid.T, it *Iter, ok bool, want []Entry) []Entry {
	for len(want) > 0 && (!ok || want[0].Seq != it.Entry().Seq) {
		if e := &want[0]; e.Op != tlog.OpDelete || it.opts.AllDeletes || !it.HasSkippedDelete(e.Key) {
			t.Fatalf("missed entry %d of key %.20q: %v", e.Seq, e.Key, it.Err())
		}
		want = want[1:]
	}
	if it.Err() != nil || ok && len(want) == 0 {
		t.Fatalf("unexpected entry %d: %v", it.Entry().Seq, it.Err())
	}
	if !ok {
		return nil
	}
	if err := same(it.Entry(), &want[0], it.opts.KeysOnly, false); err != nil {
		t.Fatal(err)
	}
	if v, err := it.Value(); err != nil || !bytes.Equal(v, want[0].Value) {
		t.Fatalf("value %.20q, %v", v, err)
	}
	if leaf, err := it.Leaf(); err != nil || leaf != want[0].Leaf {
		t.Fatalf("entry %d has leaf %s, want %s: %v", want[0].Seq, leaf, want[0].Leaf, err)
	}
	return want[1:]
}

// checkIter scans a table with random options, and then seeks at random.
func checkIter(t *rapid.T, m *model, table *Table) {
	opts := drawIterOptions(t, m)
	all, it := m.scan(opts), table.Iter(opts)
	for ok, want := true, all; ok; {
		ok = it.Next()
		want = checkMove(t, it, ok, want)
	}
	for range 10 {
		key := rapid.SampledFrom(m.entries).Draw(t, "near").Key
		if rapid.Bool().Draw(t, "after") {
			key = append(key[:len(key):len(key)], 0)
		}
		want := all[sort.Search(len(all), func(i int) bool { return (bytes.Compare(all[i].Key, key) < 0) == opts.Reverse }):]
		want = checkMove(t, it, it.Seek(key), want)
		for range 3 {
			want = checkMove(t, it, it.Next(), want)
		}
	}
}

func TestIter(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		m, table := drawTable(rt, t)
		checkIter(rt, m, table)
	})
}

func TestVersions(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		m, table := drawTable(rt, t)
		key := rapid.SampledFrom(m.entries).Draw(rt, "entry").Key
		if rapid.IntRange(0, 4).Draw(rt, "absent") == 0 {
			key = []byte("no such key")
		}
		maxSeq := rapid.Uint64Range(m.first, m.last()).Draw(rt, "maxSeq")
		it := table.Versions(key, maxSeq, false)
		for i := range m.entries {
			want := &m.entries[i]
			if want.Op == tlog.OpSegment || !bytes.Equal(want.Key, key) || want.Seq > maxSeq {
				continue
			}
			if !it.Next() {
				rt.Fatalf("ends before entry %d: %v", want.Seq, it.Err())
			}
			if err := same(it.Entry(), want, false, false); err != nil {
				rt.Fatal(err)
			}
		}
		if it.Next() || it.Err() != nil {
			rt.Fatalf("entry %d after the last: %v", it.Entry().Seq, it.Err())
		}
	})
}

func TestScans(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		m, table := drawTable(rt, t)
		keysOnly := rapid.Bool().Draw(rt, "keysOnly")
		from := rapid.IntRange(0, len(m.entries)).Draw(rt, "from")
		reuse := rapid.Bool().Draw(rt, "reuse")
		it := table.BySeq(SeqOptions{From: m.first + uint64(from), KeysOnly: keysOnly})
		for _, ordinal := range m.bySeq[from:] {
			if !it.Next() {
				rt.Fatalf("by seq: ends early: %v", it.Err())
			}
			if err := same(it.Entry(), &m.entries[ordinal], keysOnly, true); err != nil {
				rt.Fatalf("by seq: %v", err)
			}
		}
		if it.Next() || it.Err() != nil {
			rt.Fatal("by seq: one too many", it.Err())
		}
		scan := table.ByOrdinal(ScanOptions{From: uint64(from), KeysOnly: keysOnly, NoFill: true, Reuse: reuse})
		for i := range m.entries[from:] {
			if !scan.Next() {
				rt.Fatalf("by ordinal: ends early: %v", scan.Err())
			}
			if err := same(scan.Entry(), &m.entries[from+i], keysOnly, false); err != nil {
				rt.Fatalf("by ordinal: %v", err)
			}
		}
		if scan.Next() || scan.Err() != nil {
			rt.Fatal("by ordinal: one too many", scan.Err())
		}
	})
}

// TestKeysOnlyReadsNoLargeValue corrupts a large value and checks that a keys-only scan does not
// read it.
func TestKeysOnlyReadsNoLargeValue(t *testing.T) {
	m := newModel(0, []Entry{put("a", bytes.Repeat([]byte("x"), 100<<10)), put("b", []byte("small"))})
	file, _ := m.build(t, WriterOptions{})
	file[20] ^= 1 // the first block is the first large value
	table := open(t, file, Options{})
	it := table.Iter(IterOptions{KeysOnly: true})
	for range 2 {
		if !it.Next() {
			t.Fatal(it.Err())
		}
	}
	it = table.Iter(IterOptions{})
	if it.Next() || !isCorrupt(it.Err()) {
		t.Fatalf("the corrupt value was read: %v", it.Err())
	}
	if it.Next() {
		t.Fatal("the scan continued after an error")
	}
	if _, _, err := table.Get([]byte("a"), 0, GetOptions{}); !isCorrupt(err) {
		t.Fatalf("Get of the corrupt value: err = %v", err)
	}
}
