package httpapi

import (
	"bytes"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/server/capability"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/ledger"
)

// maxVisitedEntries limits the entries that a subjectSearch reads in one step.
const maxVisitedEntries = 1 << 14

// A subjectSet is a set of subject ids.
type subjectSet map[[16]byte]bool

// A subjectSearch finds out which subjects have a value that the caller may see. That decides whose
// statuses and erasures a tenant learns of. The search usually reads one entry for each subject that
// it finds. In a segment without a subject index, it reads all selected entries.
type subjectSearch struct {
	c      *call
	source feed.Source
	only   *ledger.Selection // the keys to search, from listFilter.selectKeys
	end    uint64            // the seq at which the search ends

	// isEnough, if set, is called with the encryption keys of a subject's values until it returns true.
	// It can be called twice for a value. By default, any value is enough.
	isEnough func(erasure.KeyID) bool
	// afterStep, if set, is called while the search keeps no segment open, so it may block.
	afterStep func() error
}

// searchCallerKeys returns a search of all entries under the caller's prefixes.
func searchCallerKeys(c *call, source feed.Source) *subjectSearch {
	return &subjectSearch{c: c, source: source, only: new(listFilter).selectKeys(c), end: source.NextSeq()}
}

// find returns the subjects among ids that have a value which is enough.
func (s *subjectSearch) find(ids []erasure.SubjectID) (subjectSet, error) {
	unseen, undecided, found := subjectSet{}, subjectSet{}, subjectSet{}
	for _, id := range ids {
		unseen[id] = true
	}
	examine := func(e *ledger.Entry, key erasure.KeyID) {
		delete(unseen, key.Subject)
		isAllowed := s.c.auth.checkKey(e.Key) == nil
		if isAllowed && (s.isEnough == nil || s.isEnough(key)) {
			found[key.Subject] = true
			delete(undecided, key.Subject)
		} else {
			undecided[key.Subject] = true
		}
	}
	if err := s.runPass(searchPass{feed.FirstOfSubjects, unseen, examine}); err != nil {
		return nil, err
	}
	// One value does not decide a subject that was erased twice, for example.
	if err := s.runPass(searchPass{feed.OfSubjects, undecided, examine}); err != nil {
		return nil, err
	}
	return found, nil
}

// A searchPass visits values of the pending subjects. It ends early once visit has removed them all.
type searchPass struct {
	openWalk func(l feed.Source, subjects [][16]byte, only *ledger.Selection, from, end uint64, keysOnly bool) *feed.Walk
	pending  subjectSet
	visit    func(*ledger.Entry, erasure.KeyID)
}

// runPass searches the segments that have a subject index first. If those decide all subjects, the
// older segments are not scanned, and need not be available.
func (s *subjectSearch) runPass(p searchPass) error {
	var indexedFrom uint64
	if owner, ok := s.source.(capability.LedgerOwner); ok {
		from, err := owner.Ledger().SubjectsIndexedFrom()
		if err != nil {
			return err
		}
		indexedFrom = min(from, s.end)
	}
	if err := s.searchSeqs(p, indexedFrom, s.end); err != nil {
		return err
	}
	return s.searchSeqs(p, 0, indexedFrom)
}

// searchSeqs searches the seqs in [from, end), in steps that are short enough for a watch's heartbeats.
func (s *subjectSearch) searchSeqs(p searchPass, from, end uint64) error {
	stepSeqs := uint64(s.c.thresholds().Value("httpapi.watchWalkSeqs", watchWalkSeqs))
	for from < end && len(p.pending) > 0 {
		next, err := s.runStep(p, from, min(end, from+stepSeqs))
		if err != nil {
			return err
		}
		if err := s.c.turn.yield(); err != nil {
			return err
		}
		if s.afterStep != nil {
			if err := s.afterStep(); err != nil {
				return err
			}
		}
		from = next
	}
	return nil
}

// runStep reads a limited number of entries in [from, end), and returns the seq at which to continue.
func (s *subjectSearch) runStep(p searchPass, from, end uint64) (next uint64, _ error) {
	// In this order, consecutive lookups share the tiles of a subject index.
	ids := slices.SortedFunc(maps.Keys(p.pending), func(a, b [16]byte) int { return bytes.Compare(a[:], b[:]) })
	walk := p.openWalk(s.source, ids, s.only, from, end, true)
	defer walk.Close()
	for n := 0; len(p.pending) > 0 && walk.Next(); n++ {
		e := walk.Entry()
		if s.c.thresholds().IsReached("httpapi.maxVisitedEntries", n, maxVisitedEntries) {
			return e.Seq, nil
		}
		if envelope, ok := erasure.ParseEnvelope(e.ContentType); ok && p.pending[envelope.Key.Subject] {
			p.visit(e, envelope.Key)
		}
		if err := s.c.turn.yield(); err != nil {
			return 0, err
		}
	}
	return end, walk.Err()
}
