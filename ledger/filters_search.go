package ledger

import (
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/keyindex"
	"github.com/scribe-ledger/scribe/sstable"
)

// A keySearch yields the segments that may have a version of a key, newest first.
//
// Members trust the lookups of the node that received a write, so a segment that is wrongly skipped
// lets a payment be made twice. Derived data that is missing or suspect therefore skips nothing.
type keySearch struct {
	view         *view
	key          []byte
	hash         uint64 // sstable.HashKey of key
	from, maxSeq uint64
	position     int // in view.tables, of the next segment to consider

	digest    stateproof.KeyDigest // see keyDigest
	hasDigest bool

	wasIndexAsked bool
	coverage      *coverage // of the shard that has answered, or nil
	hits          []int     // that shard's remaining segments with the digest, ascending
}

// searchKey starts a search of the segments that have seqs in [from, maxSeq].
func (v *view) searchKey(key []byte, from, maxSeq uint64) keySearch {
	return keySearch{view: v, key: key, hash: sstable.HashKey(key), from: from, maxSeq: maxSeq, position: len(v.tables) - 1}
}

// next returns the next segment, or nil at the end.
func (s *keySearch) next() *table {
	for {
		t, isHit := s.nextCandidate()
		if t == nil || isHit || s.mayBeIn(t) {
			return t
		}
	}
}

// nextCandidate returns the next segment that the key index does not rule out, or nil at the end. isHit
// indicates that the index has the key's digest for that segment.
func (s *keySearch) nextCandidate() (_ *table, isHit bool) {
	for s.hasSegmentsLeft() {
		if !s.wasIndexAsked {
			s.askIndex()
		}
		if s.coverage != nil {
			hit := s.nextHit()
			s.position = max(hit, int(s.coverage.uncovered[s.position]))
			isHit = s.position == hit
			if !s.hasSegmentsLeft() {
				break
			}
		}
		t := s.view.tables[s.position]
		s.position--
		if t.first <= s.maxSeq {
			return t, isHit
		}
	}
	return nil, false
}

func (s *keySearch) hasSegmentsLeft() bool {
	return s.position >= 0 && s.view.tables[s.position].last >= s.from
}

// askIndex looks the key up in the key index, once the search has reached a segment that it covers.
func (s *keySearch) askIndex() {
	filters := s.view.tables[s.position].owner.filters
	var c *coverage
	if filters.index.wasOpened.Load() {
		c = filters.index.coverageOf(s.view, keyindex.ShardOf(s.keyDigest()))
	}
	if c == nil {
		s.wasIndexAsked = true
		return
	}
	if int(c.uncovered[s.position]) == s.position {
		return // A recent key is found without the read.
	}
	s.wasIndexAsked = true
	hits, pages, err := c.shard.Find(s.keyDigest())
	filters.l.metrics.lookupPages.Add(float64(pages))
	if err != nil {
		filters.wake() // to rebuild the shard
		return
	}
	s.coverage, s.hits = c, hits
}

// nextHit returns the position in view.tables of the newest hit that the search has not passed, or -1.
func (s *keySearch) nextHit() int {
	for len(s.hits) > 0 {
		last := len(s.hits) - 1
		position := int(s.coverage.tables[s.hits[last]])
		if position >= 0 && position <= s.position {
			return position
		}
		s.hits = s.hits[:last]
	}
	return -1
}

// candidatesFor returns the segments that the key index does not rule out for a key, in seq order.
func (v *view) candidatesFor(key []byte) (tables []*table) {
	if len(v.tables) == 0 || !v.tables[0].owner.filters.index.wasOpened.Load() {
		return v.tables
	}
	search := v.searchKey(key, 0, math.MaxUint64)
	for t, _ := search.nextCandidate(); t != nil; t, _ = search.nextCandidate() {
		tables = append(tables, t)
	}
	slices.Reverse(tables)
	return tables
}

// mayBeIn reports whether t may have the key. It reads a page of the key filter only if that can
// save a read of the object store or of a partition.
func (s *keySearch) mayBeIn(t *table) bool {
	mayContain, needsPartition := t.Screen(s.key, s.hash, s.maxSeq)
	isCostly := needsPartition || t.isCold()
	if !mayContain || !isCostly {
		return mayContain
	}
	if !t.needsFilter() {
		return s.mayBeInProofBlocks(t)
	}
	f := t.filterForLookups()
	if f == nil {
		return true
	}
	f.owner.l.metrics.lookupPages.Inc()
	isExcluded, err := f.Excludes(s.keyDigest())
	return err != nil || !isExcluded
}

// mayBeInProofBlocks is mayBeIn for a segment that is too small for a key filter. If it is evicted, its
// proof blocks are usually all of its blocks.
func (s *keySearch) mayBeInProofBlocks(t *table) bool {
	local := t.leafReader()
	if local == t.Table {
		return true
	}
	mayHave, err := local.HasPrefix(s.key) // Unlike Get, it leaves the cache to the object's blocks.
	return mayHave || err != nil
}

// keyDigest computes the digest on first use, because lookups in a young ledger do not need it.
func (s *keySearch) keyDigest() *stateproof.KeyDigest {
	if !s.hasDigest {
		s.digest = stateproof.DigestOf(s.key)
		s.hasDigest = true
	}
	return &s.digest
}

// filterForLookups returns t's filter, or nil. Unlike a proof, a lookup needs no filter record.
func (t *table) filterForLookups() *KeyFilter {
	if f := t.lookupFilter.Load(); f != nil && !f.isDropped.Load() {
		return f
	}
	s := t.owner.filters
	f := s.trustedFilter(descriptorOf(t.Info()))
	t.lookupFilter.Store(f)
	if f == nil && t.isCold() {
		s.noteMissedFilter()
	}
	return f
}
