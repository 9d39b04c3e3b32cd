package ledger

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A pagedLedger has two complete pages in its segments. Three segments share the first page.
type pagedLedger struct {
	*replica
	cluster *cluster
	store   *memStore
	proof   []merkle.Hash // of pagedSeq, from a tree with all pages in memory
	size    uint64
	reports int // of corruption
}

const (
	pagedSeq                   = 1500 // in the second segment
	upperSection, nodesSection = 2, 3
)

func newPagedLedger(t *testing.T) *pagedLedger {
	x := &pagedLedger{cluster: &cluster{t: t}, store: newMemStore()}
	x.replica = newReplica(t, func(o *Options) {
		o.Cold, o.BlockBytes, o.BlockCacheBytes = x.store, 0, 0
		o.OnCorruptFile = func(error) { x.reports++ }
		o.OnCorruptObject = o.OnCorruptFile
	})
	for _, batches := range []int{10, 10, 1300} {
		for range batches {
			cmd := new(Command)
			for i := range 100 {
				cmd.Ops = append(cmd.Ops, WriteOp{Op: tlog.OpPut, Key: fmt.Appendf(nil, "%04d/%02d", len(x.cluster.log), i)})
			}
			x.cluster.add(mustEncode(t, cmd))
		}
		x.cluster.seal(x.l)
	}
	x.size = x.l.peekView().state.TreeSize
	var err error
	x.proof, err = x.l.Inclusion(pagedSeq, x.size)
	testkit.NoError(t, err)
	return x
}

// openCopy opens a copy of the ledger, by default without a resident budget.
func (x *pagedLedger) openCopy(t *testing.T, edit func(*Options)) *replica {
	mem := x.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
	opts := x.l.opts
	opts.FS, opts.TotalResidentBytes = mem, -1
	if edit != nil {
		edit(&opts)
	}
	l, err := Open(opts)
	testkit.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	x.reports = 0
	return &replica{mem: mem, l: l}
}

func (x *pagedLedger) checkProof(t *testing.T, l *Ledger) {
	t.Helper()
	if got, err := l.Inclusion(pagedSeq, x.size); err != nil || !slices.Equal(got, x.proof) {
		t.Fatalf("wrong proof: %v", err)
	}
}

func TestOldTreePages(t *testing.T) {
	x := newPagedLedger(t)
	id := ids(x.l)[1]
	name := x.l.dir.segmentFile(id)
	original, err := vfs.ReadFile(x.mem, name, 1<<20)
	testkit.NoError(t, err)
	file, err := segfile.Open(segfile.NewBytesSource(name, original))
	testkit.NoError(t, err)
	nodes, _ := file.SectionAt(nodesSection)
	upper, _ := file.SectionAt(upperSection)
	checkRepaired := func(t *testing.T, r *replica) {
		t.Helper()
		if got, err := vfs.ReadFile(r.mem, name, 1<<20); err != nil || !bytes.Equal(got, original) || x.reports > 0 {
			t.Errorf("the file is not repaired in place: %d reports, %v", x.reports, err)
		}
	}

	t.Run("a read repairs nodes and leaves", func(t *testing.T) {
		r := x.openCopy(t, nil)
		flipByte(t, r.mem, name, int64(nodes.Offset))
		flipByte(t, r.mem, name, int64(file.MetaOffset())+50)
		x.checkProof(t, r.l)
		checkRepaired(t, r)
	})
	t.Run("a read repairs the segment tree", func(t *testing.T) {
		r := x.openCopy(t, nil)
		flipByte(t, r.mem, name, int64(upper.Offset))
		_, err := r.l.peekView().tables[1].Inclusion(0)
		testkit.NoError(t, err)
		checkRepaired(t, r)
	})
	t.Run("a scrub repairs nodes", func(t *testing.T) {
		r := x.openCopy(t, nil)
		flipByte(t, r.mem, name, int64(nodes.Offset))
		if err := r.l.VerifyCopy(t.Context(), r.l.Copies()[1], nil); !errors.Is(err, ErrRebuilt) {
			t.Errorf("got %v", err)
		}
		checkRepaired(t, r)
	})

	x.cluster.tier(x.store, x.replica)
	x.cluster.write(1, 10)
	x.cluster.seal(x.l) // the manifest lists the objects, so opening preloads nodes
	t.Run("the budget selects the pages", x.testBudget)
	x.cluster.tier(x.store, x.replica)
	evictAll(t, x.l)
	t.Run("a corrupt tail needs no store", func(t *testing.T) {
		x.store.setUnavailable(true)
		defer x.store.setUnavailable(false)
		r := x.openCopy(t, nil)
		flipByte(t, r.mem, r.l.dir.metaFile(id), int64(nodes.Offset-file.MetaOffset()))
		x.checkProof(t, r.l)
		if x.reports != 1 {
			t.Errorf("%d reports of corruption, want 1", x.reports)
		}
	})
	t.Run("archive readers share page roots", x.testArchiveReaders)
}

func (x *pagedLedger) testBudget(t *testing.T) {
	const twoPages = 2 * merkle.PageBytes * treeShare
	for budget, want := range map[int64]uint64{-1: 1, twoPages - 1: 1, twoPages: 0} {
		l := x.openCopy(t, func(o *Options) { o.TotalResidentBytes = budget }).l
		before := l.cache.Stats().Misses
		for range 2 {
			if !slices.Equal(l.tree.Load().Level8(0, x.size), x.l.tree.Load().Level8(0, x.size)) {
				t.Errorf("budget %d: wrong nodes", budget)
			}
		}
		if got := l.cache.Stats().Misses - before; got != want {
			t.Errorf("budget %d: read %d pages, want %d", budget, got, want)
		}
		x.checkProof(t, l)
		tables, err := l.segments.openListed(l.peekView().state)
		testkit.NoError(t, err)
		if isPreloaded := tables[0].nodes != nil; isPreloaded != (want == 0) {
			t.Errorf("budget %d: opening holds the oldest nodes: %t", budget, isPreloaded)
		}
		releaseAll(tables)
	}
}

func (x *pagedLedger) testArchiveReaders(t *testing.T) {
	first := x.openCopy(t, func(o *Options) { o.RemoteMeta = true }).l
	before := x.store.reads
	second := x.openCopy(t, func(o *Options) { o.RemoteMeta, o.Earlier = true, first }).l
	if reads := x.store.reads - before; reads != 0 {
		t.Errorf("the second reader opened with %d reads", reads)
	}
	testkit.NoError(t, first.Close())
	x.store.setUnavailable(true)
	if _, err := second.RootAt(merkle.TileWidth); !errors.As(err, new(*ColdError)) || vfs.IsCorrupt(err) {
		t.Errorf("without the store: got %v", err)
	}
	x.store.setUnavailable(false)
	x.checkProof(t, second)
}
