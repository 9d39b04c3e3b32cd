package fuzz

import (
	"bytes"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
)

// A validSegment is a segment to edit, and its entries.
type validSegment struct {
	name    string
	file    []byte
	info    sstable.Info
	entries []sstable.Entry // in segment order
}

func (v *validSegment) bySeq(seq uint64) *sstable.Entry {
	for i := range v.entries {
		if v.entries[i].Seq == seq {
			return &v.entries[i]
		}
	}
	return &sstable.Entry{}
}

// validSegments are built once: a few entries in many small blocks, the same compressed, more
// entries than fit a tile, and a value in several pieces.
var validSegments = sync.OnceValue(func() (out []*validSegment) {
	for _, v := range []struct {
		name       string
		n, largest int
		opts       sstable.WriterOptions
	}{
		{"small", 40, 200, sstable.WriterOptions{BlockBytes: 150, LargeValueBytes: 100, PartitionBlocks: 3, Compression: segfile.NoCompression}},
		{"tiny", 3, 20, sstable.WriterOptions{BlockBytes: 30, Compression: segfile.NoCompression}},
		{"s2", 40, 200, sstable.WriterOptions{BlockBytes: 500, LargeValueBytes: 100, Compression: segfile.S2}},
		{"zstd", 40, 200, sstable.WriterOptions{BlockBytes: 500, LargeValueBytes: 100, Compression: segfile.Zstd}},
		{"tiles", 300, 100, sstable.WriterOptions{BlockBytes: 900, PartitionBlocks: 8, Compression: segfile.NoCompression}},
		{"pieces", 12, 70_000, sstable.WriterOptions{BlockBytes: 300}},
	} {
		ledger := entries(7, 1000, v.n, v.largest)
		file, info, err := build(ledger, v.opts)
		if err != nil {
			panic(err)
		}
		out = append(out, &validSegment{v.name, file, info, segmentOrder(ledger)})
	}
	return out
})

// trySegment runs a program on a valid segment and reads the result twice: on its own, and against
// the manifest's record as the ledger does.
func trySegment(t testing.TB, which uint8, code []byte) {
	all := validSegments()
	// The large ones are slow.
	valid := all[[16]uint8{0, 1, 2, 3, 4, 5, 0, 0, 0, 0, 0, 0, 0, 1, 1, 2}[which%16]]
	tr := &trial{t: t, done: run(takeApart(valid.file), program(code))}
	file := tr.done.files[0].data
	recorded := valid.info
	recorded.Bytes = 0 // Files of the same segment may differ in length.
	for _, opts := range []sstable.Options{{ResidentBytes: -1}, {Expect: &recorded, Cache: sstable.NewBlockCache(1 << 20)}} {
		var table *sstable.Table
		var err error
		tr.bounded("Open", len(file), func() { table, err = sstable.Open(source(file), opts) })
		if tr.checkRejection("Open", err); err == nil {
			tr.read(table).checkAgainstWritten(valid, opts.Expect != nil)
		}
	}
}

// Without edits, the reassembled file equals the writer's. This shows that the pieces follow the
// format, and that edits change nothing else.
func TestSegmentsTakenApart(t *testing.T) {
	for i, v := range validSegments() {
		if again := run(takeApart(v.file), nil).files[0].data; !bytes.Equal(again, v.file) {
			t.Errorf("%s: %d bytes are joined to %d others", v.name, len(v.file), len(again))
		}
		trySegment(t, uint8(i), nil)
	}
}

func FuzzSegment(f *testing.F) {
	draw(2, 50, func(which uint8, code []byte) { f.Add(which, code) })
	f.Fuzz(func(t *testing.T, which uint8, code []byte) { trySegment(t, which, code) })
}

// TestSegments is a short run of FuzzSegment.
func TestSegments(t *testing.T) {
	draw(1, 2000, func(which uint8, code []byte) { trySegment(t, which, code) })
}
