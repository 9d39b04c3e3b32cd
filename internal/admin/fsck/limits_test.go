package fsck

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// segmentWithHoles returns a segment with one entry per block, in which every second block is
// corrupt.
func segmentWithHoles(t *testing.T, holes int) *sstable.Table {
	t.Helper()
	const blockBytes = 1 << 10
	entries := uint64(2*holes + 1)
	var out bytes.Buffer
	w, err := sstable.NewWriter(&out, 0, entries-1, sstable.WriterOptions{BlockBytes: blockBytes})
	testkit.NoError(t, err)
	rng := rand.New(rand.NewPCG(1, 2))
	var values [][]byte
	for seq := range entries {
		var e sstable.Entry
		e.Op, e.Seq, e.Time = tlog.OpPut, seq, 1
		e.Key, e.Value = fmt.Appendf(nil, "key-%03d", seq), noise(rng, blockBytes)
		e.ValueSize = blockBytes
		e.Sum()
		e.Leaf = e.LeafHash()
		testkit.NoError(t, w.Add(&e))
		values = append(values, e.Value)
	}
	_, err = w.Finish()
	testkit.NoError(t, err)
	file := out.Bytes()
	for i := 1; i < len(values); i += 2 {
		file[bytes.Index(file, values[i])] ^= 1 // noise is stored uncompressed
	}
	table, err := sstable.Open(segfile.NewBytesSource("a.seg", file), sstable.Options{})
	testkit.NoError(t, err)
	return table
}

func TestFirstHolesOfASegmentAreReported(t *testing.T) {
	for _, holes := range []int{maxHoles - 1, maxHoles + 1} {
		c, table := newChecker(t.Context(), Options{FS: vfs.NewMem(), Dir: testDir}), segmentWithHoles(t, holes)
		c.reportCorruptSegment(table, new(manifest.Segment), "a.seg", table.Verify(t.Context(), (*sstable.Entry).LeafHash))
		if want := min(holes, maxHoles); c.report.Damaged != want {
			t.Fatalf("%d holes have %d findings, want %d:%s", holes, c.report.Damaged, want, c.report.text())
		}
		for i, f := range c.report.Findings {
			want := fmt.Sprintf(`1 entry of the keys from "key-%03d" to "key-%03d"`, 2*i, 2*i+2)
			if f.Lost != want {
				t.Errorf("finding %d has lost %s, want %s", i, f.Lost, want)
			}
		}
	}
}

func TestCommandsBeyondTheLimitAreNotKept(t *testing.T) {
	c := newChecker(t.Context(), Options{FS: vfs.NewMem(), Dir: testDir})
	c.commands.all = make([]loggedCommand, maxCommands-1, maxCommands)
	visitInvalid := func(index uint64, file string, wantLastFile string) {
		t.Helper()
		testkit.NoError(t, c.visitRecord(&wal.Record{Type: "entry", Kind: raft.EntryMembers, Index: index, File: file}))
		all := c.commands.all
		if last := all[len(all)-1]; len(all) != maxCommands || last.file != wantLastFile || last.bad == nil {
			t.Fatalf("after %s, the last of %d commands is %+v", file, len(all), last)
		}
	}
	visitInvalid(maxCommands, "last.log", "last.log")
	visitInvalid(maxCommands+1, "beyond.log", "last.log")
	// An entry that overwrites a kept one takes its place, even at the limit.
	visitInvalid(maxCommands, "new-term.log", "new-term.log")
}

func TestRecordsOfAbsorbedTreesAreNotKept(t *testing.T) {
	var r recordCheck
	r.expect([]*manifest.Segment{{LastSeq: 7}}, nil)
	for last := range uint64(maxFindings + 1) {
		tree := segmentRecord{seq: 2*last + 1, desc: tlog.Descriptor{LastSeq: last}}
		repeated := segmentRecord{seq: tree.seq + 1, desc: tree.desc}
		r.pending = append(r.pending, repeated, tree)
		r.replayPending()
		if len(r.pending) != 0 || len(r.line) != 1 || r.line[0] != tree || len(r.known) != 1 {
			t.Fatalf("after tree %d, the check keeps %v, %v and %v", last, r.pending, r.line, r.known)
		}
		if want := min(int(last)+1, maxFindings); len(r.misfits) != want {
			t.Fatalf("got %d misfits, want %d", len(r.misfits), want)
		}
	}
	if r.known[tlog.SegmentID(0, 7)] == nil {
		t.Error("the record of a listed segment was dropped")
	}
}
