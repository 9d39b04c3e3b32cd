package sstable

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
)

// TestWrongBlockIsNotCached swaps two equally long blocks and recomputes their checksums. They are
// valid but do not match the index. Every read must report that, including a second read that could
// have hit the cache.
func TestWrongBlockIsNotCached(t *testing.T) {
	m := tiledModel()
	p := disassemble(t, m)
	swapped := 0
	for i := range p.blocks {
		for j := range i {
			if swapped == 0 && i > 2 && len(p.blocks[i]) == len(p.blocks[j]) {
				p.blocks[i], p.blocks[j] = p.blocks[j], p.blocks[i]
				swapped = i
			}
		}
	}
	if swapped == 0 {
		t.Fatal("no two blocks have one length")
	}
	table := open(t, p.assemble(t), Options{Cache: NewBlockCache(1 << 20)})
	rejected := 0
	for i := range m.entries {
		want := &m.entries[i]
		if want.Op == tlog.OpSegment {
			continue
		}
		for again := range 2 {
			got, found, err := table.Get(want.Key, want.Seq, GetOptions{})
			switch {
			case isCorrupt(err):
				rejected++
			case err != nil:
				t.Fatal(err)
			case !found || got.Seq != want.Seq:
				t.Fatalf("entry %d, read %d: found %v, entry %d, and no corruption was reported", want.Seq, again+1, found, got.Seq)
			}
		}
	}
	if rejected == 0 || rejected%2 != 0 {
		t.Fatalf("%d reads were rejected, out of two per entry", rejected)
	}
}

// TestOverlappingBlocks checks that an index with two blocks at the same offset is rejected.
func TestOverlappingBlocks(t *testing.T) {
	m := tiledModel()
	p := disassemble(t, m)
	le := binary.LittleEndian
	first, second := p.parts[0][4:], p.parts[0][4+indexRecordLen:]
	le.PutUint64(second, le.Uint64(first))
	if _, err := Open(segfile.NewBytesSource("f", p.assemble(t)), Options{}); !isCorrupt(err) {
		t.Fatalf("an index of overlapping blocks is opened: %v", err)
	}
}

// TestGetIgnoresSeqIndex checks that Get finds keys by key order alone, for small and large values,
// so a wrong seq index cannot make it return another entry.
func TestGetIgnoresSeqIndex(t *testing.T) {
	m := smallModel()
	p := disassemble(t, m)
	ordinals := p.tiles[len(m.entries)*merkle.HashSize:]
	slices.Reverse(ordinals)
	table := open(t, p.assemble(t), Options{})
	for i := range m.entries {
		want := &m.entries[i]
		if want.Op == tlog.OpSegment {
			continue
		}
		got, found, err := table.Get(want.Key, want.Seq, GetOptions{})
		if err != nil || !found {
			t.Errorf("Get(%q, %d): %v, %v", want.Key, want.Seq, found, err)
		} else if err := same(&got, want, false, false); err != nil {
			t.Error(err)
		}
	}
}
