package httpapi

import (
	"math"

	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/privacy"
	"github.com/scribe-ledger/scribe/ledger"
)

// maxSearchedVersions limits one search of a key's history, because a page cannot end within it.
const maxSearchedVersions = 1 << 16

// A plaintextSearch narrows a person's records to the keys that also have a put without a subject.
// The client reads the histories of those keys. A needless key therefore only costs time, whereas
// a missing key would hide data that an erasure leaves.
type plaintextSearch struct {
	records   *filteredWalk
	isRecord  func(*ledger.Entry) bool // reports whether an entry is one of the person's records
	from      uint64                   // the seq at which the first page starts
	isOverdue func() bool              // reports whether the page should end

	selected []plaintextKey // for a page, in the order of the list
}

// A plaintextKey is a key that a plaintextSearch has selected.
type plaintextKey struct {
	seq       uint64 // of the listed record
	versions  uint64 // in plaintext
	isCounted bool   // the whole history was searched
}

// isSelected reports whether e is the person's first record under a key that may have plaintext.
// If the page is overdue, it makes e the last entry that the page examines.
func (s *plaintextSearch) isSelected(e *ledger.Entry) (bool, error) {
	isPaged := s.records.scanLimit > 0 // NDJSON has no cursor, so it must not end early.
	if isPaged && s.isOverdue() {
		s.records.scanLimit = s.records.scanned
	}
	if !s.isRecord(e) {
		return false, nil
	}
	// Only a key's first record searches the whole history, so the work is linear in its versions.
	earlier, err := s.searchHistory(e.Key, e.Seq, func(version *ledger.Entry) bool {
		return version.Seq >= s.from && s.isRecord(version)
	})
	if err != nil || earlier == versionFound {
		return false, err
	}
	key := plaintextKey{seq: e.Seq}
	verdict, err := s.searchHistory(e.Key, math.MaxUint64, func(version *ledger.Entry) bool {
		if privacy.IsPlaintextPut(version) {
			key.versions++
		}
		return false // The count needs every version.
	})
	if err != nil {
		return false, err
	}
	key.isCounted = verdict != versionUnknown
	if key.isCounted && key.versions == 0 {
		return false, nil
	}
	if isPaged {
		s.selected = append(s.selected, key)
	}
	return true, nil
}

// addCountHeader states the number of plaintext versions of the keys on a page that ends before the
// seq end, if that number is known.
func (s *plaintextSearch) addCountHeader(end uint64) {
	var total uint64
	for _, key := range s.selected {
		if key.seq >= end {
			break // The list has looked ahead, and the next page has this key.
		}
		if !key.isCounted {
			return
		}
		total += key.versions
	}
	s.records.c.resp.head.addUint("X-Scribe-Plaintext-Versions", total)
}

// A historyVerdict is the result of searching a key's history for a version.
type historyVerdict uint8

const (
	versionUnknown historyVerdict = iota // The search has failed, or has reached its limit.
	versionAbsent
	versionFound
)

// searchHistory looks for a match among the versions of key below the seq before, newest first.
func (s *plaintextSearch) searchHistory(
	key []byte, before uint64, isMatch func(*ledger.Entry) bool,
) (historyVerdict, error) {
	c := s.records.c
	versions := feed.History(s.records.reader, key, before, false)
	defer versions.Close()
	for searched := 0; versions.Next(); searched++ {
		if c.thresholds().IsReached("httpapi.maxSearchedVersions", searched, maxSearchedVersions) {
			return versionUnknown, nil
		}
		if isMatch(versions.Entry()) {
			return versionFound, nil
		}
		if err := c.turn.yield(); err != nil {
			return versionUnknown, err
		}
	}
	if err := versions.Err(); err != nil {
		return versionUnknown, err
	}
	return versionAbsent, nil
}
