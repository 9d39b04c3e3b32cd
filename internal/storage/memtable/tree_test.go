package memtable

import (
	"bytes"
	"fmt"
	"math/bits"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// TestTrees checks the order, root and proofs of every tree against the model.
func TestTrees(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		model := &tableModel{first: rapid.Uint64Range(0, 9).Draw(t, "first")}
		m := New(model.first, Options{})
		for range rapid.IntRange(1, 20).Draw(t, "trees") {
			for range rapid.IntRange(1, 9).Draw(t, "batches") {
				addToBoth(t, m, model)
			}
			publish(m)
			x := m.NextTree()
			if x == nil {
				continue
			}
			m.AddTree(x, 0)
			if end := model.first + uint64(len(model.entries)); m.TreesEnd() != end || m.NextTree() != nil {
				t.Fatalf("the trees end at %d, want %d", m.TreesEnd(), end)
			}
		}
		next := model.first
		for _, x := range m.Trees() {
			if x.first != next {
				t.Fatalf("a tree starts at %d, want %d", x.first, next)
			}
			next = x.End()
			checkTree(t, x, (&tableModel{entries: model.entries[x.first-model.first : next-model.first]}).inOrder())
		}
	})
}

func checkTree(t *rapid.T, x *Tree, want []entry) {
	leaves := make([]merkle.Hash, len(want))
	for i := range want {
		leaves[i] = want[i].Leaf
	}
	root := merkle.RootOf(leaves)
	if d := x.Descriptor(); d.Root != root || d.Entries != uint64(len(want)) {
		t.Fatalf("descriptor %+v, want %d entries with root %v", d, len(want), root)
	}
	at := rapid.Uint64Range(0, x.size()-1).Draw(t, "ordinal")
	proof, err := x.Inclusion(at)
	if err != nil || merkle.VerifyInclusion(leaves[at], at, x.size(), proof, root) != nil {
		t.Fatalf("the proof of ordinal %d is invalid: %v", at, err)
	}
	key, maxSeq := drawKey(t), rapid.Uint64Range(0, x.End()).Draw(t, "max seq")
	i := slices.IndexFunc(want, func(e entry) bool {
		c := bytes.Compare(e.Key, key)
		return e.Op != tlog.OpSegment && (c > 0 || c == 0 && e.Seq <= maxSeq)
	})
	exists := i >= 0 && bytes.Equal(want[i].Key, key)
	if i < 0 {
		i = len(want)
	}
	if got, found := x.Find(key, maxSeq); got != uint64(i) || found != exists {
		t.Fatalf("%q as of %d is at %d (%v), want %d (%v)", key, maxSeq, got, found, i, exists)
	}
}

// addPuts adds and publishes n puts of new keys.
func addPuts(m *Table, n int) {
	for range n {
		seq := m.first + uint64(m.versions.n)
		m.Add(&tlog.Record{Op: tlog.OpPut, Seq: seq, Key: fmt.Appendf(nil, "%x", bits.Reverse64(seq))}, nil, false)
	}
	publish(m)
}

// TestTreesAreBounded checks the number of trees, their size, and how often an entry is hashed.
func TestTreesAreBounded(t *testing.T) {
	const entries = 1 << 12
	for _, step := range []int{1, 3, 64} {
		m, depth := New(0, Options{}), make([]int, entries+step)
		for m.TreesEnd() < entries {
			addPuts(m, step)
			x := m.NextTree()
			m.AddTree(x, 0)
			for seq := x.first; seq < x.End(); seq++ {
				depth[seq]++
			}
			if n := len(m.Trees()); n > bits.Len64(x.End()) {
				t.Fatalf("%d entries are in %d trees", x.End(), n)
			}
		}
		if most := slices.Max(depth); most > 21 { // 1 + the logarithm of entries to the base 1.5
			t.Errorf("in steps of %d, an entry was in %d trees", step, most)
		}
	}
	m := New(0, Options{})
	addPuts(m, MaxTreeEntries+MaxTreeEntries/2)
	for _, want := range []uint64{MaxTreeEntries, MaxTreeEntries / 2} {
		x := m.NextTree()
		if m.AddTree(x, 0); x.size() != want {
			t.Errorf("a tree has %d entries, want %d", x.size(), want)
		}
	}
}

// BenchmarkLargestTree measures the longest time for which a tree delays the writer.
func BenchmarkLargestTree(b *testing.B) {
	m := New(0, Options{})
	addPuts(m, MaxTreeEntries)
	for b.Loop() {
		m.NextTree()
	}
}
