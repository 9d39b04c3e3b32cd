package keyfilter

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

func keyOf(i uint64) []byte { return fmt.Appendf(nil, "key-%d", i) }

// writeFile returns the file of a segment with one entry per key.
func writeFile(t *testing.T, entries, passBlocks uint64) ([]byte, tlog.Descriptor) {
	t.Helper()
	segment := tlog.Descriptor{LastSeq: entries - 1, Entries: entries, Root: merkle.Hash{1}}
	var out bytes.Buffer
	err := writeInPasses(&out, segment, func(add func(stateproof.KeyDigest)) error {
		for i := range entries {
			add(stateproof.DigestOf(keyOf(i)))
		}
		return nil
	}, passBlocks)
	if err != nil || uint64(out.Len()) != FileBytes(entries) {
		t.Fatalf("wrote %d bytes of %d: %v", out.Len(), FileBytes(entries), err)
	}
	return out.Bytes(), segment
}

type countingReader struct {
	*bytes.Reader
	reads int
}

func (r *countingReader) ReadAt(p []byte, off int64) (int, error) {
	r.reads++
	return r.Reader.ReadAt(p, off)
}

func TestFileMatchesTheDefinition(t *testing.T) {
	for _, entries := range []uint64{1, 33, 1000, 1024, 1025, 1190, 3 * 1024, 5000, 7*1024 + 700} {
		data, segment := writeFile(t, entries, maxPassBlocks)
		if inPasses, _ := writeFile(t, entries, 2*pageBlocks); !bytes.Equal(data, inPasses) {
			t.Fatalf("%d entries: the file depends on the number of passes", entries)
		}
		size := stateproof.FilterBlocks(entries)
		want := make([]stateproof.Block, size)
		for i := range entries {
			d := stateproof.DigestOf(keyOf(i))
			want[d.BlockIndex(size)].Add(&d)
		}
		var leaves []merkle.Hash
		for i := range want {
			leaves = append(leaves, merkle.LeafHash(want[i][:]))
		}
		file := &countingReader{Reader: bytes.NewReader(data)}
		f, err := Open(file, segment)
		if err != nil || f.Root() != merkle.RootOf(leaves) {
			t.Fatalf("%d entries: wrong root, or %v", entries, err)
		}
		for i := range 2 * entries {
			d := stateproof.DigestOf(keyOf(i))
			if got, err := f.Excludes(&d); err != nil || got != want[d.BlockIndex(size)].Excludes(&d) {
				t.Fatalf("%d entries: key %d: %v, %v", entries, i, got, err)
			}
		}
		for first := range size {
			for _, step := range []uint64{1, 7, 45, size} {
				var indexes []uint64
				for i := first; i < size; i += step {
					indexes = append(indexes, i)
				}
				file.reads = 0
				blocks, proof, err := f.Prove(indexes)
				var shown []merkle.Hash
				for i := range blocks {
					shown = append(shown, merkle.LeafHash(blocks[i][:]))
				}
				if err := errors.Join(err, merkle.VerifyMulti(shown, indexes, size, proof, f.Root())); err != nil {
					t.Fatalf("%d entries: blocks %v: %v", entries, indexes, err)
				}
				if file.reads > min(len(indexes), int(pageCount(size))) {
					t.Fatalf("%d entries: %d reads for blocks %v", entries, file.reads, indexes)
				}
			}
		}
		for _, indexes := range [][]uint64{{size}, {0, 0}} {
			if _, _, err := f.Prove(indexes); !errors.Is(err, merkle.ErrRange) {
				t.Fatalf("%d entries: blocks %v: %v", entries, indexes, err)
			}
		}
	}
}

func TestCorruptionIsDetected(t *testing.T) {
	data, segment := writeFile(t, 2048, maxPassBlocks)
	other := segment
	other.Root[0]++
	use := func(data []byte, segment tlog.Descriptor) error {
		f, err := Open(bytes.NewReader(data), segment)
		if err != nil {
			return err
		}
		_, _, err = f.Prove([]uint64{0, pageBlocks})
		return err
	}
	swapped := slices.Concat(data[pageBytes:2*pageBytes], data[:pageBytes], data[2*pageBytes:])
	for name, err := range map[string]error{"another segment": use(data, other),
		"truncated": use(data[:len(data)-1], segment), "swapped pages": use(swapped, segment)} {
		if !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for i := range data {
		data[i] ^= 1
		if err := use(data, segment); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("byte %d: %v", i, err)
		}
		data[i] ^= 1
	}
}

func TestProofsAcrossGroups(t *testing.T) {
	for _, entries := range []uint64{8*1024 + 1, 16 * 1024, 43*1024 + 70} {
		data, segment := writeFile(t, entries, maxPassBlocks)
		size := stateproof.FilterBlocks(entries)
		var leaves []merkle.Hash
		for i := range size {
			offset := i/pageBlocks*pageBytes + i%pageBlocks*stateproof.BlockBytes
			leaves = append(leaves, merkle.LeafHash(data[offset:][:stateproof.BlockBytes]))
		}
		f, err := Open(bytes.NewReader(data), segment)
		if err != nil || f.Root() != merkle.RootOf(leaves) {
			t.Fatalf("%d entries: wrong root, or %v", entries, err)
		}
		for first := range size {
			var indexes []uint64
			var shown []merkle.Hash
			for i := first; i < size; i += 200 {
				indexes = append(indexes, i)
				shown = append(shown, leaves[i])
			}
			_, proof, err := f.Prove(indexes)
			if err := errors.Join(err, merkle.VerifyMulti(shown, indexes, size, proof, f.Root())); err != nil {
				t.Fatalf("%d entries: blocks %v: %v", entries, indexes, err)
			}
		}
	}
}

func TestMisplacedPageHidesNoKey(t *testing.T) {
	for _, pages := range []uint64{2, 10} {
		for _, movesRoot := range []bool{false, true} {
			data, segment := writeFile(t, pages*1024, maxPassBlocks)
			f, err := Open(bytes.NewReader(data), segment)
			if err != nil {
				t.Fatal(err)
			}
			copy(data, data[pageBytes:2*pageBytes])
			if movesRoot {
				roots := data[pages*pageBytes:]
				copy(roots, roots[merkle.HashSize:2*merkle.HashSize])
			}
			for i := range segment.Entries {
				d := stateproof.DigestOf(keyOf(i))
				if isExcluded, _ := f.Excludes(&d); isExcluded {
					t.Fatalf("%d pages: key %d is hidden", pages, i)
				}
			}
		}
	}
}
