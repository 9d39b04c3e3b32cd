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
		ordinal, err := x.search(keys[0], maxSeq)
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

// prefetch concurrently loads into the cache the parts of a link that are needed to prove n
// versions: their blocks, and the inner nodes of their tiles.
func (x *excerpt) prefetch(h *ledger.ReadHandle, n int, version func(i int) (key []byte, maxSeq uint64)) error {
	_, isSegment := x.SortedTree.(ledger.SegmentTree)
	if !isSegment || h.Thresholds().IsExceeded("prove.maxPrefetch", n, maxPrefetch) || (n < 2*ledger.MinShare && !x.IsCold()) {
		return nil
	}
	return h.ForShares(n, x.IsCold(), func(from, to int) error {
		for i, lastTile := from, x.Entries; i < to; i++ {
			ordinal, err := x.search(version(i))
			if tile := ordinal / merkle.TileWidth; err == nil && ordinal < x.Entries && tile != lastTile {
				_, err = x.Inclusion(ordinal)
				lastTile, err = tile, x.WrapError(err)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// maxPrefetch limits the blocks that prefetch relies on the cache to hold. If a proof has more
// versions than that, they are dense enough for read-ahead to work.
const maxPrefetch = 2_000

// prove proves the leaves, of which there must be at least one, in the compact form.
func (x *excerpt) prove() (RunOfSegment, error) {
	r := run{t: x.link, ordinals: slices.Sorted(maps.Keys(x.records)), records: make([][]byte, len(x.records))}
	for i, ordinal := range r.ordinals {
		r.records[i] = x.records[ordinal]
	}
	part, err := r.prove(true)
	return part, x.WrapError(err)
}
