package tlog_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// memoryPages is a PageStore over the nodes of a tree that keeps all of them.
type memoryPages struct {
	whole *tlog.Tree
	old   uint64
	shift uint64 // added to the index, to supply wrong pages
	err   error
	reads int
}

func (p *memoryPages) OldPages() uint64 { return p.old }

func (p *memoryPages) ReadPage(index uint64, _ merkle.Hash) (*merkle.Upper, error) {
	p.reads++
	first := (index + p.shift) * merkle.PageLeaves
	return merkle.NewUpper(p.whole.Level8(first, first+merkle.PageLeaves)), p.err
}

// openPaged opens a tree of random tiles that has dropped two pages, and returns an independent model.
func openPaged(t *testing.T, tiles int) (*tlog.Tree, *memoryPages, *merkle.Upper) {
	random := rand.NewChaCha8([32]byte{})
	level8 := make([]merkle.Hash, tiles)
	var frontier tlog.Frontier
	for i := range level8 {
		random.Read(level8[i][:])
		frontier.AppendSubtree(merkle.TileHeight, level8[i])
	}
	whole, err := tlog.NewTree(&frontier, level8, nil)
	if err != nil {
		t.Fatal(err)
	}
	store := &memoryPages{whole: whole, old: 2}
	b := tlog.NewTreeBuilder(store, store.old)
	for nodes := range slices.Chunk(level8, 100) {
		b.Add(nodes)
	}
	tree, err := b.Finish(&frontier, nil)
	if err != nil || store.reads > 0 {
		t.Fatalf("opening took %d reads: %v", store.reads, err)
	}
	return tree, store, merkle.NewUpper(level8)
}

func TestPagedTreeReadsOnlyOldPages(t *testing.T) {
	tree, store, model := openPaged(t, 1100)
	for tiles, isOld := range map[uint64]bool{1: true, 255: true, 256: false, 257: true, 511: true, 513: false, 1024: false, 1099: false} {
		store.reads = 0
		want, _ := merkle.ConsistencyProof(tiles*merkle.TileWidth, tree.Size(), model.Node)
		got, err := tree.Consistency(tiles*merkle.TileWidth, tree.Size(), nil)
		if err != nil || !slices.Equal(got, want) || isOld != (store.reads > 0) {
			t.Errorf("from %d tiles: got %v after %d reads, want %v: %v", tiles, got, store.reads, want, err)
		}
		if !slices.Equal(tree.Level8(tiles*merkle.TileWidth, 1<<40), model.Level8()[tiles:]) {
			t.Errorf("wrong nodes from tile %d", tiles)
		}
	}
}

func TestAppendDropsOldPages(t *testing.T) {
	tree, store, model := openPaged(t, 1023)
	store.old = 3
	tree.Append(make([]merkle.Hash, merkle.TileWidth)...)
	if got := tree.Level8(0, 1023*merkle.TileWidth); !slices.Equal(got, model.Level8()) || store.reads != 3 {
		t.Errorf("got %d nodes from %d reads, want the model's from 3", len(got), store.reads)
	}
}

func TestPagedTreeRejectsWrongPages(t *testing.T) {
	tree, store, _ := openPaged(t, 600)
	store.shift = 1
	if _, err := tree.RootAt(merkle.TileWidth, nil); !errors.Is(err, tlog.ErrTreeMismatch) {
		t.Errorf("a misplaced page gives %v", err)
	}
	store.shift, store.err = 0, errors.New("unreadable")
	if _, err := tree.ReadLevel8(0, tree.Size(), store); !errors.Is(err, store.err) || tree.Level8(0, tree.Size()) != nil {
		t.Errorf("an unreadable page gives %v", err)
	}
}

func TestAddFromReadsOnlyPartialPages(t *testing.T) {
	tree, store, model := openPaged(t, 800)
	for _, c := range []struct{ from, to, reads int }{{0, 800, 0}, {0, 511, 1}, {0, 512, 0}, {1, 800, 1}} {
		store.reads = 0
		b := tlog.NewTreeBuilder(store, store.old)
		b.Add(model.Level8()[:c.from])
		if err := b.AddFrom(tree, uint64(c.to)*merkle.TileWidth); err != nil || store.reads != c.reads {
			t.Fatalf("%+v: %d reads, %v", c, store.reads, err)
		}
		b.Add(model.Level8()[c.to:])
		copied, err := b.Finish(tree.Frontier(), nil)
		if err != nil || !slices.Equal(copied.Level8(0, tree.Size()), model.Level8()) {
			t.Errorf("%+v: the copy differs: %v", c, err)
		}
	}
}
