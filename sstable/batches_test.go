package sstable

import (
	"testing"

	"pgregory.net/rapid"
)

func TestBatchesRoundTrip(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		first := rapid.Uint64Range(0, 100).Draw(rt, "first")
		var entries []Entry
		for range rapid.IntRange(1, 8).Draw(rt, "runs") {
			b := Batch{first + uint64(len(entries)), rapid.SampledFrom([]uint64{1, 2, 62, 63, 64, 65, 128, 200}).Draw(rt, "count")}
			e := put("k", nil)
			if rapid.Bool().Draw(rt, "batch") {
				e.Batch = b
			}
			for range b.Count {
				entries = append(entries, e)
			}
		}
		file, _ := newModel(first, entries).build(t, WriterOptions{})
		table := open(t, file, Options{})
		for i := range entries {
			if e, err := table.GetBySeq(entries[i].Seq, true); err != nil || e.Batch != entries[i].Batch {
				rt.Fatalf("entry %d is in batch %+v, want %+v: %v", e.Seq, e.Batch, entries[i].Batch, err)
			}
		}
	})
}

// FuzzParseBatches checks that every accepted section describes disjoint batches in the segment.
func FuzzParseBatches(f *testing.F) {
	for _, words := range [][2]byte{{0b111, 0b010}, {0b001, 0b001}, {0b110, 0b010}, {0xff, 0}} {
		f.Add([]byte{0: words[0], 8: words[1], 15: 0}, uint8(3))
	}
	f.Fuzz(func(t *testing.T, section []byte, entries uint8) {
		m, err := parseBatches(section, uint64(entries))
		if err != nil {
			return
		}
		for seq := range uint64(entries) {
			b := m.find(0, seq)
			if b.Count > 0 && (seq < b.FirstSeq || seq >= b.End() || b.End() > uint64(entries) || m.find(0, b.FirstSeq) != b || m.find(0, b.End()-1) != b) {
				t.Fatalf("entry %d is in batch %+v", seq, b)
			}
		}
	})
}
