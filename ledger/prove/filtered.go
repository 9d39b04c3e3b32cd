package prove

import (
	"errors"
	"math/bits"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
)

// State proofs show the absence of a key from a segment by a block of its key filter, if possible.

// errFilterUnreadable indicates that a proof must be built again without filters.
var errFilterUnreadable = errors.New("a key filter is unreadable")

// withFilters builds a proof with filters, and without them if one is unreadable.
func withFilters(prove func(usesFilters bool) (*StateProof, error)) (*StateProof, error) {
	p, err := prove(true)
	if errors.Is(err, errFilterUnreadable) {
		return prove(false)
	}
	return p, err
}

// attachFilters sets the filters of the links. c must be a prefix of the chain of v.
func (c chain) attachFilters(v ledger.View) {
	for i := range min(len(c), v.SegmentCount()) {
		c[i].filter = v.FilterOf(i)
	}
}

// sizeWithRecords returns the size of the smallest checkpoint that covers the records of the links,
// and with hasFilters those of their filters. Any of them can be the newest.
func (c chain) sizeWithRecords(hasFilters bool) (size uint64) {
	for i := range c {
		size = max(size, c[i].Record.Seq+1)
		if hasFilters && c[i].filter != nil {
			size = max(size, c[i].filter.Record().Seq+1)
		}
	}
	return size
}

// excludes reports whether the link's filter proves that it has no version of a key. It is safe for
// concurrent use.
func (t *link) excludes(d *stateproof.KeyDigest) bool {
	if t.filter == nil {
		return false
	}
	isExcluded, err := t.filter.Excludes(d)
	return isExcluded && err == nil
}

// showBlock adds the filter block of a key to the excerpt.
func (x *excerpt) showBlock(d *stateproof.KeyDigest) {
	blocks := stateproof.FilterBlocks(x.Entries)
	x.blocks = append(x.blocks, d.BlockIndex(blocks))
	if uint64(len(x.blocks)) <= blocks {
		x.size.LeafBytes += stateproof.BlockBytes + bits.Len64(blocks/uint64(len(x.blocks)))*merkle.HashSize
	}
}

// locateKeys returns the newest version of each key with seq <= maxSeq, or nil. The keys must be sorted
// and distinct. For each link from the newest to that of the version, it shows the key's filter block,
// or else adds the key to those whose positions must be shown. It reads only the links that a plain
// read would, and those of different keys concurrently. excerptAt returns the excerpt of c[i].
//
// knownSeqs is nil, or has for each key the seq of one of its versions, at most maxSeq. The filter of
// that version's link cannot exclude the key, so it is not read. locateKeys also records the key's
// position in that link, while the block is in the processor's cache.
func (pr *Prover) locateKeys(c chain, keys [][]byte, knownSeqs []uint64, maxSeq uint64, excerptAt func(i int) *excerpt) ([]*ledger.Entry, error) {
	newest, digests := make([]*ledger.Entry, len(keys)), make([]stateproof.KeyDigest, len(keys))
	isExcluded, ordinals := make([]bool, len(keys)*len(c)), make([]uint64, len(knownSeqs))
	isKnown := func(k, i int) bool {
		return knownSeqs != nil && c[i].FirstSeq <= knownSeqs[k] && knownSeqs[k] <= c[i].LastSeq
	}

	if err := pr.ledger.ForShares(len(keys), c.hasCold(), func(from, to int) (err error) {
		for k := from; k < to; k++ {
			hash := sstable.HashKey(keys[k])
			digests[k] = stateproof.DigestOf(keys[k])
			for i := len(c) - 1; i >= 0 && newest[k] == nil; i-- {
				if !isKnown(k, i) && c[i].excludes(&digests[k]) {
					isExcluded[k*len(c)+i] = true
					continue
				}
				if newest[k], err = c[i].Get(keys[k], hash, maxSeq); err != nil {
					return c[i].WrapError(err)
				}
				if isKnown(k, i) {
					if ordinals[k], err = c[i].search(keys[k], maxSeq); err != nil {
						return err
					}
				}
			}
		}
		return nil
	}); err != nil {
		return nil, err
	}

	for k, key := range keys {
		for i := len(c) - 1; i >= 0 && (newest[k] == nil || newest[k].Seq <= c[i].LastSeq); i-- {
			x := excerptAt(i)
			if isExcluded[k*len(c)+i] {
				x.showBlock(&digests[k])
				continue
			}
			x.keys = append(x.keys, key)
			if isKnown(k, i) {
				x.setPosition(key, maxSeq, ordinals[k])
			}
		}
	}
	return newest, nil
}

// provePart proves the leaves and the filter blocks of x.
func (x *excerpt) provePart(h *ledger.ReadHandle) (p stateproof.Part, err error) {
	p.RecordSeq = x.Record.Seq
	if len(x.blocks) > 0 {
		slices.Sort(x.blocks)
		p.FilterSeq, p.BlockIndexes = x.filter.Record().Seq, slices.Compact(x.blocks)
		if p.Blocks, p.BlockHashes, err = x.filter.Prove(p.BlockIndexes); err != nil {
			return p, errFilterUnreadable
		}
	}
	if len(x.records) == 0 {
		return p, nil
	}
	r, err := x.prove(h)
	p.Ordinals, p.Records, p.Hashes = r.Ordinals, r.Records, r.Hashes
	return p, err
}
