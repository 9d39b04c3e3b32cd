package ledger

import (
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/keyfilter"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A segment's key filter proves that a key is absent without a read of the segment. Each member
// derives a file from the segment (filters_build.go). A proof can use the filter once a filter record
// commits the ledger to its root (filters_record.go). Lookups use it immediately (filters_search.go).

// minFilterEntries is the size of the smallest segment that has a key filter.
const minFilterEntries = 1000

// A KeyFilter is the open filter file of a segment. It outlives the segment's eviction.
type KeyFilter struct {
	// record is the filter record, without a descriptor. It is set once, under owner.mu.
	record *TreeRecord

	owner     *keyFilters
	segment   tlog.Descriptor
	file      vfs.File
	reader    *keyfilter.Filter
	state     *recordSeqs // identifies the state that has the record; Install replaces it
	isDropped atomic.Bool // the file is no longer used, and may be closed
}

// keyFilters holds the filters of the current view's segments. It is safe for concurrent use.
type keyFilters struct {
	l      *Ledger
	index  keyIndex
	wakeup chan struct{} // capacity 1
	done   chan struct{} // closed when run returns

	isWanted      atomic.Bool // a proof has asked for filters
	wasMissed     atomic.Bool // a lookup has lacked the filter of an evicted segment
	hasUnrecorded atomic.Bool // see WantFilters; set under mu
	temporaries   atomic.Uint64

	// filesMu is held while the folder or the set of open filters changes. It precedes mu.
	filesMu  sync.Mutex
	isClosed bool // guarded by filesMu

	mu       sync.Mutex
	open     map[tlog.Descriptor]*KeyFilter   // guarded by mu
	disputed map[stateproof.FilterRecord]bool // roots that the majority rejects; guarded by mu

	retries    map[tlog.Descriptor]filterRetry // owned by step
	blockRetry filterRetry                     // of storeProofBlocks; owned by FilterBuilder
	needsRetry bool                            // the last step left work for later; owned by FilterBuilder
}

func newKeyFilters(l *Ledger) *keyFilters {
	s := &keyFilters{l: l, wakeup: make(chan struct{}, 1), done: make(chan struct{}),
		open: make(map[tlog.Descriptor]*KeyFilter), disputed: make(map[stateproof.FilterRecord]bool),
		retries: make(map[tlog.Descriptor]filterRetry)}
	s.index = keyIndex{owner: s, hasList: make(map[tlog.Descriptor]bool), listRetries: make(map[tlog.Descriptor]filterRetry)}
	return s
}

// filterOf returns the filter of segment i, or nil unless its file is ready and UnrecordedFilters has
// found its record. The record may be newer than the caller's checkpoint.
func (v *view) filterOf(i int) *KeyFilter {
	t := v.tables[i]
	if f := t.filter.Load(); f != nil && f.isUsableIn(v) {
		return f
	}
	if !t.needsFilter() {
		return nil
	}
	s := t.owner.filters
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.open[descriptorOf(t.Info())]
	if f == nil || f.record == nil || !f.isUsableIn(v) {
		return nil
	}
	t.filter.Store(f)
	return f
}

// trustedFilter returns the open filter of a segment, or nil if it is missing, dropped or disputed.
func (s *keyFilters) trustedFilter(segment tlog.Descriptor) *KeyFilter {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.open[segment]
	if f == nil || f.isDropped.Load() || s.disputed[f.commitment()] {
		return nil
	}
	return f
}

// isDisputed reports whether the majority has rejected a filter that this member had for a segment.
func (s *keyFilters) isDisputed(segment tlog.Descriptor) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for r := range s.disputed {
		if r.Segment == segment {
			return true
		}
	}
	return false
}

// noteMissedFilter has the filters of evicted segments built.
func (s *keyFilters) noteMissedFilter() {
	if !s.wasMissed.Swap(true) {
		s.wake()
	}
}

// canScanEvicted reports whether filters are in enough demand to scan evicted segments for them.
func (s *keyFilters) canScanEvicted() bool { return s.isWanted.Load() || s.wasMissed.Load() }

func (t *table) needsFilter() bool {
	return t.owner.opts.thresholds.IsReached("ledger.minFilterEntries", int(t.last-t.first+1), minFilterEntries)
}

// Record returns the entry that commits the ledger to the filter. A result of View.FilterOf has one.
func (f *KeyFilter) Record() *TreeRecord { return f.record }

func (f *KeyFilter) isUsableIn(v *view) bool { return f.state == v.records && !f.isDropped.Load() }

func (f *KeyFilter) commitment() stateproof.FilterRecord {
	return stateproof.FilterRecord{Segment: f.segment, Root: f.reader.Root()}
}

// Excludes reports whether the filter shows that the segment has no version of the key. After an
// error, the caller must do without the filter.
func (f *KeyFilter) Excludes(d *stateproof.KeyDigest) (bool, error) {
	isExcluded, err := f.reader.Excludes(d)
	f.dropAfter(err)
	return isExcluded, err
}

// Prove returns the blocks at the strictly ascending indexes, and their verified multi-proof. After
// an error, the caller must do without the filter.
func (f *KeyFilter) Prove(indexes []uint64) ([]stateproof.Block, []merkle.Hash, error) {
	blocks, proof, err := f.reader.Prove(indexes)
	if err != merkle.ErrRange {
		f.dropAfter(err)
	}
	return blocks, proof, err
}

// dropAfter has the file rebuilt if err is not nil.
func (f *KeyFilter) dropAfter(err error) {
	if err != nil && !f.isDropped.Swap(true) {
		f.owner.reportUnreadable(f.segment, err)
		f.owner.wake()
	}
}

func (s *keyFilters) reportUnreadable(segment tlog.Descriptor, err error) {
	s.l.metrics.filterFailures.Inc()
	s.l.opts.Logger.Warn("cannot read the key filter of a segment; rebuilding it", "segment", segment.ID(), "error", err)
}

func (s *keyFilters) wake() {
	select {
	case s.wakeup <- struct{}{}:
	default:
	}
}

// list returns the filters that are not dropped and that keep, which runs under mu, selects.
func (s *keyFilters) list(keep func(*KeyFilter) bool) (out []*KeyFilter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.open {
		if !f.isDropped.Load() && keep(f) {
			out = append(out, f)
		}
	}
	return out
}

// update calls edit under mu, and then recomputes hasUnrecorded.
func (s *keyFilters) update(edit func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	edit()
	for _, f := range s.open {
		if s.needsRecord(f) {
			s.hasUnrecorded.Store(true)
			return
		}
	}
	s.hasUnrecorded.Store(false)
}

// needsRecord reports whether f awaits a record. The caller must hold mu.
func (s *keyFilters) needsRecord(f *KeyFilter) bool {
	return f.record == nil && !s.disputed[f.commitment()]
}
