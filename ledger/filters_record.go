package ledger

import (
	"cmp"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// WantFilters indicates that proofs use key filters, so that evicted segments get theirs too. It
// reports whether a filter is ready whose record is not known. It costs two atomic loads.
func (l *Ledger) WantFilters() (hasUnrecorded bool) {
	s := l.filters
	if !s.isWanted.Load() {
		s.isWanted.Store(true)
		s.wake()
	}
	return s.hasUnrecorded.Load()
}

// FilterRoots returns the root of each ready key filter, by segment ID.
func (l *Ledger) FilterRoots() map[string]merkle.Hash {
	roots := make(map[string]merkle.Hash)
	for _, f := range l.filters.list(func(*KeyFilter) bool { return true }) {
		roots[f.segment.ID()] = f.reader.Root()
	}
	return roots
}

// UnrecordedFilters searches the ledger for the records of the ready key filters, and releases those
// that have one to proofs. It returns the others in seq order, and a ledger size below which they
// have no record. If a search fails, it omits that filter and also returns the error.
func (l *Ledger) UnrecordedFilters() (unrecorded []stateproof.FilterRecord, size uint64, err error) {
	s := l.filters
	size = l.published.Load()
	filters := s.list(s.needsRecord)
	slices.SortFunc(filters, func(a, b *KeyFilter) int { return cmp.Compare(a.segment.FirstSeq, b.segment.FirstSeq) })
	for _, f := range filters {
		record, searchErr := l.findFilterRecord(f.commitment())
		switch {
		case searchErr != nil:
			err = searchErr
		case record == nil:
			unrecorded = append(unrecorded, f.commitment())
		default:
			s.update(func() {
				if f.record == nil {
					f.record = record
				}
			})
		}
	}
	return unrecorded, size, err
}

// findFilterRecord returns the newest entry that records want, or nil. Clients may have written other
// versions of its key.
func (l *Ledger) findFilterRecord(want stateproof.FilterRecord) (*TreeRecord, error) {
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
	key := []byte(want.Key())
	for end := l.published.Load(); end > 0; {
		version, err := v.newestVersion(key, want.Segment.LastSeq+1, end-1)
		if err != nil || !version.Exists {
			return nil, err
		}
		end = version.Seq
		if version.Live {
			continue
		}
		e, err := v.get(key, version.Seq, true)
		if err != nil || e == nil {
			return nil, err
		}
		if _, ok := stateproof.ParseFilterRecord(&e.Record); ok {
			record, err := EncodeRecord(*e)
			return &TreeRecord{Seq: e.Seq, Canonical: record, Leaf: merkle.LeafHash(record)}, err
		}
	}
	return nil, nil
}

// EncodeFilterRecords returns the command that appends up to MaxBatchOps results of
// UnrecordedFilters, with the totals of its index rows.
func (l *Ledger) EncodeFilterRecords(filters []stateproof.FilterRecord, size uint64) ([]byte, command.Rows, error) {
	var keys [][]byte
	for _, f := range filters {
		keys = append(keys, []byte(f.Key()))
	}
	return l.EncodeCommitments(keys, size)
}

// EncodeCommitments is like EncodeFilterRecords for the keys of filter records, extract records or pads.
//
// The command is an ordinary write of deletes, which every version applies in the same way. Its lookups
// claim that the keys are live below size. Apply examines only newer entries, so the command fails with a
// *NotFoundError, and appends nothing, if another member has recorded one of the keys since.
func (l *Ledger) EncodeCommitments(keys [][]byte, size uint64) ([]byte, command.Rows, error) {
	w, found := Command{Principal: stateproof.FilterPrincipal}, Lookups{Size: size}
	for _, key := range keys {
		w.Ops = append(w.Ops, WriteOp{Op: tlog.OpDelete, Key: key})
		found.Newest = append(found.Newest, Lookup{Exists: true, Live: true})
	}
	return command.EncodeWithTotals(&w, found, l.Indexes())
}

// DisputeFilter rebuilds a key filter for which a majority of voters has another root. If the new
// file has the same root, it is neither used nor returned by UnrecordedFilters.
func (l *Ledger) DisputeFilter(own stateproof.FilterRecord) {
	s := l.filters
	s.update(func() {
		if f := s.open[own.Segment]; f != nil && f.commitment() == own {
			s.disputed[own] = true
			s.index.isDisputed.Store(true)
			f.isDropped.Store(true)
		}
	})
	s.wake()
}
