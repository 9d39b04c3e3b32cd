package prove

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math/bits"
	"slices"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
)

// An excerpt is the set of a link's leaves that a proof shows. The leaves are chosen in any order
// and share one multi-proof. Its errors name the link.
type excerpt struct {
	*link
	it      ledger.EntryScan  // nil before the first read
	records map[uint64][]byte // canonical records by ordinal
	size    *EvidenceSize     // counts the leaves

	keys   [][]byte // whose positions are yet to be shown; ascending
	blocks []uint64 // the indexes of the filter's blocks that are shown, in any order

	positions map[version]uint64 // the results of concurrent searches
}

// A version names the newest version of a key with seq <= maxSeq.
type version struct {
	key    string
	maxSeq uint64
}

func newExcerpt(t *link, size *EvidenceSize) *excerpt {
	return &excerpt{link: t, size: size}
}

// search returns the ordinal of the newest version of key with seq <= maxSeq, or the ordinal that
// this version would have. It is safe for concurrent use.
func (t *link) search(key []byte, maxSeq uint64) (uint64, error) {
	_, ordinal, _, err := t.Find(key, maxSeq)
	return ordinal, t.WrapError(err)
}

// position is like search, but uses a result that setPosition has recorded.
func (x *excerpt) position(key []byte, maxSeq uint64) (uint64, error) {
	if ordinal, ok := x.positions[version{string(key), maxSeq}]; ok {
		return ordinal, nil
	}
	return x.search(key, maxSeq)
}

// setPosition records the result of a search.
func (x *excerpt) setPosition(key []byte, maxSeq, ordinal uint64) {
	if x.positions == nil {
		x.positions = make(map[version]uint64)
	}
	x.positions[version{string(key), maxSeq}] = ordinal
}

// read returns the entry at an ordinal. The entry is valid until the next read; its key stays valid.
func (x *excerpt) read(ordinal uint64) (*ledger.Entry, error) {
	if x.it == nil {
		x.it, x.records = x.Scan(), make(map[uint64][]byte)
	}
	x.it.SkipTo(ordinal)
	if x.it.Next() {
		return x.it.Entry(), nil
	}
	if err := x.it.Err(); err != nil {
		return nil, x.WrapError(err)
	}
	return nil, x.CorruptError(fmt.Sprintf("there is no entry at ordinal %d", ordinal))
}

// show is like read, but also adds the entry to the excerpt.
func (x *excerpt) show(ordinal uint64) (*ledger.Entry, error) {
	e, err := x.read(ordinal)
	if err != nil || x.records[ordinal] != nil {
		return e, err
	}
	record, err := x.encodeRecord(*e)
	x.records[ordinal] = record
	x.size.Leaves++
	x.size.LeafBytes += len(record)
	if x.records[ordinal-1] == nil && x.records[ordinal+1] == nil { // about the hashes of one more gap
		x.size.LeafBytes += bits.Len64(x.Entries/uint64(len(x.records))) * merkle.HashSize
	}
	return e, err
}

// showAround shows the entries at ordinal-1 and ordinal, if they exist. It returns the entry at the
// ordinal, or nil.
func (x *excerpt) showAround(ordinal uint64) (*ledger.Entry, error) {
	if ordinal > 0 {
		if _, err := x.show(ordinal - 1); err != nil {
			return nil, err
		}
	}
	if ordinal == x.Entries {
		return nil, nil
	}
	return x.show(ordinal)
}

// showPositions shows the newest version of each key with seq <= maxSeq, or its absence. The keys must
// be sorted and distinct. It calls found with each version, and step after each search. It returns the
// keys that the link does not have, in the memory of the slice keys.
func (x *excerpt) showPositions(h *ledger.ReadHandle, keys [][]byte, maxSeq uint64, found func(ledger.Entry) error, step func() error) ([][]byte, error) {
	absent := keys[:0]
	for searches := 0; len(keys) > 0; searches++ {
		if searches == 1 { // often one search places all keys
			if err := x.prefetch(h, len(keys), func(i int) ([]byte, uint64) { return keys[i], maxSeq }); err != nil {
				return nil, err
			}
		}
		ordinal, err := x.position(keys[0], maxSeq)
		if err != nil {
			return nil, err
		}
		next, err := x.showAround(ordinal)
		switch {
		case err != nil:
			return nil, err
		case next == nil:
			return append(absent, keys...), nil
		case bytes.Equal(next.Key, keys[0]):
			keys, err = keys[1:], found(*next)
		default: // all keys before next share this position
			n, _ := slices.BinarySearchFunc(keys[1:], next.Key, bytes.Compare)
			absent, keys = append(absent, keys[:n+1]...), keys[n+1:]
		}
		if err := cmp.Or(err, step()); err != nil {
			return nil, err
		}
	}
	return absent, nil
}

// prefetch searches a segment for n versions concurrently, which loads their blocks into the cache,
// and records their positions. For an evicted segment, it also loads their leaf tiles.
func (x *excerpt) prefetch(h *ledger.ReadHandle, n int, versionAt func(i int) (key []byte, maxSeq uint64)) error {
	_, isSegment := x.SortedTree.(ledger.SegmentTree)
	if !isSegment || h.Thresholds().IsExceeded("prove.maxPrefetch", n, maxPrefetch) {
		return nil
	}
	isCold := x.IsCold()
	if !isCold && x.countUnplaced(n, versionAt) < 2*ledger.MinShare {
		// Too few searches are left to be worth a second goroutine.
		return nil
	}

	ordinals := make([]uint64, n)
	if err := h.ForShares(n, isCold, func(from, to int) (err error) {
		for i := from; i < to; i++ {
			if ordinals[i], err = x.position(versionAt(i)); err != nil {
				return err
			}
			// The cache keeps the leaf tiles only of an evicted segment, so a local one would read
			// them twice. Building a proof is the way to load a tile, and is cheap beside a request.
			if isCold && ordinals[i] < x.Entries {
				if _, err := x.Inclusion(ordinals[i]); err != nil {
					return x.WrapError(err)
				}
			}
		}
		return nil
	}); err != nil {
		return err
	}

	for i, ordinal := range ordinals {
		key, maxSeq := versionAt(i)
		x.setPosition(key, maxSeq, ordinal)
	}
	return nil
}

// countUnplaced returns how many of n versions have no recorded position.
func (x *excerpt) countUnplaced(n int, versionAt func(i int) (key []byte, maxSeq uint64)) (count int) {
	for i := range n {
		key, maxSeq := versionAt(i)
		if _, ok := x.positions[version{string(key), maxSeq}]; !ok {
			count++
		}
	}
	return count
}

// maxPrefetch limits the blocks that prefetch relies on the cache to hold. If a proof has more
// versions than that, they are dense enough for read-ahead to work.
const maxPrefetch = 2_000

// prove proves the leaves, of which there must be at least one, in the compact form.
func (x *excerpt) prove(h *ledger.ReadHandle) (RunOfSegment, error) {
	r := run{t: x.link, ordinals: slices.Sorted(maps.Keys(x.records)), records: make([][]byte, len(x.records))}
	for i, ordinal := range r.ordinals {
		r.records[i] = x.records[ordinal]
	}
	hashes, err := x.proveInShares(h, r.ordinals)
	if err != nil {
		return RunOfSegment{}, x.WrapError(err)
	}
	part, err := r.checkCompact(hashes)
	return part, x.WrapError(err)
}
