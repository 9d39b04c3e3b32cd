package sstable

import (
	"bytes"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
)

// growingFile is a Scratch in memory.
type growingFile []byte

func (f *growingFile) ReadAt(p []byte, off int64) (int, error) {
	return bytes.NewReader(*f).ReadAt(p, off)
}

func (f *growingFile) WriteAt(p []byte, off int64) (int, error) {
	*f = append(*f, make([]byte, max(0, int(off)+len(p)-len(*f)))...)
	return copy((*f)[off:], p), nil
}

func rebuildInPlace(t *testing.T, file []byte, info *Info, opts RebuildOptions) (bool, error) {
	opts.Tail = new(growingFile)
	return Rebuild(t.Context(), segfile.NewBytesSource("test.seg", file), (*growingFile)(&file), info, opts)
}

func TestRebuildRestoresTheOriginalBytes(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		m, opts := drawModel(rt), drawWriterOptions(rt)
		original, info := m.build(t, opts)
		if rapid.Bool().Draw(rt, "older") {
			original = withoutSummaries(t, original)
		}
		r, err := segfile.Open(segfile.NewBytesSource("test.seg", original))
		if err != nil {
			rt.Fatal(err)
		}
		file := slices.Clone(original)
		clear(file[r.MetaOffset():r.BlocksEnd()])
		for kind := uint32(sectionIndex); kind <= sectionSummaryIndex; kind++ {
			at, _ := r.SectionAt(kind)
			clear(file[at.Offset:][:at.Length])
		}
		for _, want := range []bool{true, false} {
			changed, err := rebuildInPlace(t, file, &info, RebuildOptions{Writer: opts, LedgerNodes: m.nodes})
			if changed != want || err != nil || !bytes.Equal(file, original) {
				rt.Fatalf("changed %v, want %v; restored %v; %v", changed, want, bytes.Equal(file, original), err)
			}
		}
	})
}

func TestRebuildWritesOnlyProvenBytes(t *testing.T) {
	var entries []Entry
	for i := range 400 {
		entries = append(entries, put(string(rune('a'+i%20)), bytes.Repeat([]byte("value"), 20)))
	}
	original, info := newModel(0, entries).build(t, WriterOptions{BlockBytes: 500})
	meta := open(t, original, Options{}).MetaOffset()
	corrupt := func(offsets ...uint64) []byte {
		file := slices.Clone(original)
		for _, at := range offsets {
			file[at] ^= 1
		}
		return file
	}

	file, other := corrupt(meta), info
	other.Root[0] ^= 1
	if _, err := rebuildInPlace(t, file, &other, RebuildOptions{}); !vfs.IsCorrupt(err) || !bytes.Equal(file, corrupt(meta)) {
		t.Errorf("with another root: %v", err)
	}
	file = corrupt(30, meta)
	if _, err := rebuildInPlace(t, file, &info, RebuildOptions{}); !vfs.IsCorrupt(err) || !bytes.Equal(file, corrupt(30, meta)) {
		t.Errorf("with a corrupt data block: %v", err)
	}
	file = corrupt(meta)
	settings := RebuildOptions{Writer: WriterOptions{Compression: segfile.NoCompression}}
	if _, err := rebuildInPlace(t, file, &info, settings); err != nil || !bytes.Equal(file, original) {
		t.Errorf("with other settings: %v", err)
	}
}
