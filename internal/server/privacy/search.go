package privacy

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/ledger"
)

// maxVisitedEntries limits the entries that a Search reads in one step.
const maxVisitedEntries = 1 << 14

// maxStepSeqs limits the seqs that one step covers, including those that it skips.
const maxStepSeqs = 1 << 21

// A SubjectSet is a set of subject ids.
type SubjectSet map[[16]byte]bool

// sorted returns the ids in the order in which consecutive lookups share the tiles of a subject index.
func (set SubjectSet) sorted() [][16]byte {
	return slices.SortedFunc(maps.Keys(set), func(a, b [16]byte) int { return bytes.Compare(a[:], b[:]) })
}

// A Search finds out which subjects have a value that the caller may see. That decides whose
// statuses and erasures a tenant learns of. The search usually reads one entry for each subject that
// it finds. In a segment without a subject index, it reads all selected entries.
type Search struct {
	*Service
	Only *ledger.Selection // the keys to search
	End  uint64            // the seq at which the search ends

	// IsEnough, if set, is called with the encryption keys of a subject's values until it returns true.
	// It can be called twice for a value. By default, any value is enough.
	IsEnough func(erasure.KeyID) bool
	// AfterStep, if set, is called while the search keeps no segment open, so it may block.
	AfterStep func() error
}

// SearchCallerKeys returns a search of all entries under the caller's prefixes.
func (s *Service) SearchCallerKeys() *Search {
	return &Search{Service: s, Only: s.Caller.SelectKeys(), End: s.Ledger.NextSeq()}
}

// Find returns the subjects among ids that have a value which is enough.
func (s *Search) Find(ids []erasure.SubjectID) (SubjectSet, error) {
	unseen, undecided, found := SubjectSet{}, SubjectSet{}, SubjectSet{}
	for _, id := range ids {
		unseen[id] = true
	}
	examine := func(e *ledger.Entry, key erasure.KeyID) {
		delete(unseen, key.Subject)
		isAllowed := s.canRead(e.Key)
		if isAllowed && (s.IsEnough == nil || s.IsEnough(key)) {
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
	pending  SubjectSet
	visit    func(*ledger.Entry, erasure.KeyID)
}

// runPass searches the segments that have a subject index first. If those decide all subjects, the
// older segments are not scanned, and need not be available.
func (s *Search) runPass(p searchPass) error {
	var indexedFrom uint64
	if s.SubjectIndex != nil {
		from, err := s.SubjectIndex.SubjectsIndexedFrom()
		if err != nil {
			return err
		}
		indexedFrom = min(from, s.End)
	}
	if err := s.searchSeqs(p, indexedFrom, s.End); err != nil {
		return err
	}
	return s.searchSeqs(p, 0, indexedFrom)
}

// searchSeqs searches the seqs in [from, end), in steps that are short enough for a watch's heartbeats.
func (s *Search) searchSeqs(p searchPass, from, end uint64) error {
	stepSeqs := uint64(s.Thresholds.Value("privacy.maxStepSeqs", maxStepSeqs))
	for from < end && len(p.pending) > 0 {
		next, err := s.runStep(p, from, min(end, from+stepSeqs))
		if err != nil {
			return err
		}
		if err := s.Turn.Yield(); err != nil {
			return err
		}
		if s.AfterStep != nil {
			if err := s.AfterStep(); err != nil {
				return err
			}
		}
		from = next
	}
	return nil
}

// runStep reads a limited number of entries in [from, end), and returns the seq at which to continue.
func (s *Search) runStep(p searchPass, from, end uint64) (next uint64, _ error) {
	walk := p.openWalk(s.Ledger, p.pending.sorted(), s.Only, from, end, true)
	defer walk.Close()
	for n := 0; len(p.pending) > 0 && walk.Next(); n++ {
		e := walk.Entry()
		if s.Thresholds.IsReached("privacy.maxVisitedEntries", n, maxVisitedEntries) {
			return e.Seq, nil
		}
		if envelope, ok := erasure.ParseEnvelope(e.ContentType); ok && p.pending[envelope.Key.Subject] {
			p.visit(e, envelope.Key)
		}
		if err := s.Turn.Yield(); err != nil {
			return 0, err
		}
	}
	return end, walk.Err()
}

// visitValues calls visit with each put of a subject under the caller's prefixes, without its value. It
// reads no other entries, and reports whether it has skipped segments that have no subject index.
func (s *Service) visitValues(ctx context.Context, id erasure.SubjectID, visit func(*ledger.Entry) (isDone bool, _ error)) (isPartial bool, _ error) {
	if s.SubjectIndex == nil {
		return true, nil
	}
	seqs, isPartial, err := s.SubjectIndex.FindSubjectSeqs(ctx, id, ledger.SubjectSeqsOptions{})
	for isDone := false; len(seqs) > 0 && !isDone && err == nil; seqs = seqs[1:] {
		it, openErr := s.Ledger.Entries(ledger.EntriesOptions{From: seqs[0], End: seqs[0] + 1, KeysOnly: true})
		if openErr != nil {
			return false, openErr
		}
		if it.Next() && s.canRead(it.Entry().Key) {
			isDone, err = visit(it.Entry())
		}
		err = cmp.Or(err, it.Err(), ctx.Err())
		it.Close()
		err = cmp.Or(err, s.Turn.Yield())
	}
	return isPartial, cmp.Or(err, s.Turn.Yield())
}

// findValue returns the key of a subject's value under the prefixes that status does not erase, or "".
func (s *Service) findValue(ctx context.Context, id erasure.SubjectID, prefixes []string, status erasure.Status) (string, error) {
	isLive := func(key erasure.KeyID) bool { return !status.IsErased(key) }
	return s.findValueFrom(ctx, id, SelectPrefixes(prefixes...), 0, isLive)
}

// findValueFrom returns the key of a subject's first value, from a seq on, whose encryption key matches,
// or "". A nil selection stands for all keys.
func (s *Service) findValueFrom(ctx context.Context, id erasure.SubjectID, only *ledger.Selection, from uint64,
	matches func(erasure.KeyID) bool) (string, error) {
	walk := feed.OfSubjects(s.Ledger, [][16]byte{id}, only, from, s.Ledger.NextSeq(), true)
	defer walk.Close()
	for walk.Next() {
		envelope, ok := erasure.ParseEnvelope(walk.Entry().ContentType)
		if ok && envelope.Key.Subject == id && matches(envelope.Key) {
			return string(walk.Entry().Key), nil
		}
		if err := ctx.Err(); err != nil {
			return "", err
		}
	}
	return "", walk.Err()
}

// SelectPrefixes selects the keys with any of the prefixes.
func SelectPrefixes(prefixes ...string) *ledger.Selection {
	only, last := new(ledger.Selection), ""
	for i, p := range slices.Sorted(slices.Values(prefixes)) {
		if i == 0 || !strings.HasPrefix(p, last) {
			only.Spans, last = append(only.Spans, ledger.KeySpan{Start: []byte(p), End: access.After(p)}), p
		}
	}
	return only
}

// quarterOfDeadline returns the time at which a quarter of the time that ctx has left is over.
func quarterOfDeadline(ctx context.Context) time.Time {
	deadline, _ := ctx.Deadline()
	return time.Now().Add(time.Until(deadline) / 4)
}

// halveDeadline returns a context with half of the time that ctx has left.
func halveDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, ok := ctx.Deadline()
	if !ok {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Until(deadline)/2)
}
