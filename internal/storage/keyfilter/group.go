package keyfilter

import (
	"encoding/binary"
	"slices"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/merkle"
)

// groupHeight is the height of a group's root above the roots of its pages.
const groupHeight = 3

// A tree holds consecutive levels of nodes. The last level is the root.
type tree [][]merkle.Hash

// newTree builds the levels above the given one, and at least minHeight of them.
func newTree(level []merkle.Hash, minHeight int) tree {
	t := tree{level}
	for len(level) > 1 || len(t) <= minHeight {
		level = rootsOf(level, 2)
		t = append(t, level)
	}
	return t
}

func (t tree) root() merkle.Hash { return t[len(t)-1][0] }

// rootsOf returns the root of each run of width nodes.
func rootsOf(nodes []merkle.Hash, width int) []merkle.Hash {
	roots := make([]merkle.Hash, 0, (len(nodes)+width-1)/width)
	for children := range slices.Chunk(nodes, width) {
		roots = append(roots, merkle.RootOf(children))
	}
	return roots
}

func decodeHashes(b []byte) []merkle.Hash {
	hashes := make([]merkle.Hash, len(b)/merkle.HashSize)
	for i := range hashes {
		hashes[i] = merkle.Hash(b[i*merkle.HashSize:])
	}
	return hashes
}

// provenGroups caches the groups that proofs have used, in at most 2.5 MB. A root identifies its
// group, so all filters share the cache and nothing in it becomes stale.
var provenGroups [4096]atomic.Pointer[tree]

// cachedGroup is like readGroup, but uses provenGroups.
func (f *Filter) cachedGroup(number uint64) (tree, error) {
	root := f.upper[0][number]
	slot := &provenGroups[int(binary.BigEndian.Uint16(root[:]))%len(provenGroups)]
	if cached := slot.Load(); cached != nil && cached.root() == root {
		return *cached, nil
	}
	group, err := f.readGroup(number)
	if err != nil {
		return nil, err
	}
	slot.Store(&group)
	return group, nil
}

// readGroup reads the roots of a group's pages, and verifies them against the group's root.
func (f *Filter) readGroup(number uint64) (tree, error) {
	pages := pageCount(f.blocks)
	first := number << groupHeight
	b := make([]byte, min(pages-first, 1<<groupHeight)*merkle.HashSize)
	if err := readFull(f.file, b, pages*pageBytes+first*merkle.HashSize); err != nil {
		return nil, err
	}
	group := newTree(decodeHashes(b), groupHeight)
	if group.root() != f.upper[0][number] {
		return nil, ErrCorrupt
	}
	return group, nil
}

// pageRoot returns the verified root of a page.
func (f *Filter) pageRoot(number uint64) (merkle.Hash, error) {
	if f.base == 0 {
		return f.upper[0][number], nil
	}
	group, err := f.readGroup(number >> groupHeight)
	if err != nil {
		return merkle.Hash{}, err
	}
	return group[0][number%(1<<groupHeight)], nil
}
