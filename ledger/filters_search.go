package ledger

import (
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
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
}

// searchKey starts a search of the segments that have seqs in [from, maxSeq].
func (v *view) searchKey(key []byte, from, maxSeq uint64) keySearch {
	return keySearch{view: v, key: key, hash: sstable.HashKey(key), from: from, maxSeq: maxSeq, position: len(v.tables) - 1}
}

// next returns the next segment, or nil at the end.
func (s *keySearch) next() *table {
	for s.position >= 0 && s.view.tables[s.position].last >= s.from {
		t := s.view.tables[s.position]
		s.position--
		if t.first <= s.maxSeq && s.mayBeIn(t) {
			return t
		}
	}
	return nil
}

// mayBeIn reports whether t may have the key. It reads a page of the key filter only if that can
// save a read of the object store or of a partition.
func (s *keySearch) mayBeIn(t *table) bool {
	mayContain, needsPartition := t.Screen(s.key, s.hash, s.maxSeq)
	isCostly := needsPartition || t.isCold()
	if !mayContain || !isCostly {
		return mayContain
	}
	f := t.filterForLookups()
	if f == nil {
		return true
	}
	f.owner.l.metrics.lookupPages.Inc()
	isExcluded, err := f.excludes(s.keyDigest())
	return err != nil || !isExcluded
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
func (t *table) filterForLookups() *keyFilter {
	if f := t.lookupFilter.Load(); f != nil && !f.isDropped.Load() {
		return f
	}
	if !t.needsFilter() {
		return nil
	}
	s := t.owner.filters
	f := s.trustedFilter(descriptorOf(t.Info()))
	t.lookupFilter.Store(f)
	if f == nil && t.isCold() {
		s.noteMissedFilter()
	}
	return f
}
