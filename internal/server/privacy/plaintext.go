package privacy

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	// maxPlaintextExamples limits the versions that a response names.
	maxPlaintextExamples = 10
	// maxPlaintextKeys limits the keys whose histories one request searches after an erasure.
	maxPlaintextKeys = 10_000
)

// A Plaintext counts the versions that an erasure leaves readable: the puts without a subject, under
// the keys that have had an erased subject. It is one part of a search, and no two parts count the
// same version.
type Plaintext struct {
	Count    uint64             `json:"count"`
	Examples []plaintextVersion `json:"examples"` // only of keys that the caller may read
	// SearchedFrom is the seq from which the keys were collected, if older segments were skipped.
	SearchedFrom uint64 `json:"searched_from,omitempty"`
	Incomplete   string `json:"incomplete,omitempty"` // why the search has failed
	Next         string `json:"next,omitempty"`       // the cursor for ContinuePlaintextSearch
}

type plaintextVersion struct {
	Seq       uint64            `json:"seq"`
	Key       string            `json:"key"`
	SubjectID erasure.SubjectID `json:"subject_id"` // that the key has had
}

func newPlaintext() *Plaintext { return &Plaintext{Examples: []plaintextVersion{}} }

// IsPlaintextPut reports whether e is a version that no erasure affects.
func IsPlaintextPut(e *ledger.Entry) bool {
	_, hasSubject := erasure.ParseEnvelope(e.ContentType)
	return e.Op == tlog.OpPut && !hasSubject
}

// A plaintextCounter counts the plaintext versions of the keys that it is shown in seq order.
type plaintextCounter struct {
	*Service
	// isErased reports whether a version with this seq and subject makes its key count.
	isErased func(seq uint64, id erasure.SubjectID) bool

	found    *Plaintext
	searched map[string]bool // the keys that this request has been shown
}

func (s *Service) newPlaintextCounter(isErased func(uint64, erasure.SubjectID) bool) *plaintextCounter {
	return &plaintextCounter{Service: s, isErased: isErased, found: newPlaintext(), searched: make(map[string]bool)}
}

// addKey counts the plaintext versions of the key of e, which is a value of the erased subject id. It
// follows an irreversible change, so an error only makes the result incomplete, and ends the search.
func (c *plaintextCounter) addKey(ctx context.Context, e *ledger.Entry, id erasure.SubjectID) {
	if c.hasFailed() || c.searched[string(e.Key)] {
		return
	}
	c.searched[string(e.Key)] = true

	if err := c.searchHistory(ctx, e, id); err != nil {
		c.fail(err)
	}
}

func (c *plaintextCounter) hasFailed() bool { return c.found.Incomplete != "" }

func (c *plaintextCounter) fail(err error) { c.found.Incomplete = c.DescribeError(err) }

// searchHistory counts the plaintext versions of the key of e, unless an earlier request has done that.
func (c *plaintextCounter) searchHistory(ctx context.Context, e *ledger.Entry, id erasure.SubjectID) error {
	// Only the request that meets a key's first erased value counts the key. The others learn that from
	// the versions just before e, so the work of all requests is linear in the key's history.
	isCounted := false
	err := c.visitVersions(ctx, e.Key, e.Seq, func(version *ledger.Entry) (isDone bool) {
		envelope, hasSubject := erasure.ParseEnvelope(version.ContentType)
		isCounted = hasSubject && c.isErased(version.Seq, envelope.Key.Subject)
		return isCounted
	})
	if err != nil || isCounted {
		return err
	}

	mayNameKey := c.canInspect(e.Key)
	return c.visitVersions(ctx, e.Key, math.MaxUint64, func(version *ledger.Entry) (isDone bool) {
		if !IsPlaintextPut(version) {
			return false
		}
		c.found.Count++
		if mayNameKey && len(c.found.Examples) < maxPlaintextExamples {
			c.found.Examples = append(c.found.Examples, plaintextVersion{version.Seq, string(e.Key), id})
		}
		return false
	})
}

// visitVersions calls visit with the versions of key below the seq before, newest first.
func (s *Service) visitVersions(ctx context.Context, key []byte, before uint64, visit func(*ledger.Entry) (isDone bool)) error {
	versions := feed.History(s.Ledger, key, before, false)
	defer versions.Close()
	for versions.Next() {
		if visit(versions.Entry()) {
			return nil
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := s.Turn.Yield(); err != nil {
			return err
		}
	}
	return versions.Err()
}

// canInspect reports whether the caller may learn that key exists. A provisioner, for example, may not.
func (s *Service) canInspect(key []byte) bool {
	principal := s.Caller.Principal()
	return principal == nil || (principal.May(access.Inspect) && principal.Covers(key))
}

// canErase reports whether the caller's erasures can reach key. A tenant's reach all of its prefixes,
// even if the access key has fewer.
func (s *Service) canErase(key []byte) bool {
	tenant := s.callerTenant()
	return s.canRead(key) || (tenant != "" && s.Caller.Table().TenantOf(key) == tenant)
}

// A plaintextCursor is the state of a search after an erasure. The caller can forge one, so it grants
// no access.
type plaintextCursor struct {
	start, next uint64 // the seqs at which the first part has started, and at which the next one starts
	subjects    []erasure.SubjectID
}

func (c plaintextCursor) String() string {
	fields := []string{strconv.FormatUint(c.start, 10), strconv.FormatUint(c.next, 10)}
	for _, id := range c.subjects {
		fields = append(fields, id.String())
	}
	return strings.Join(fields, ".")
}

func parsePlaintextCursor(text string) (c plaintextCursor, err error) {
	fields := strings.Split(text, ".")
	if len(fields) < 3 {
		return c, errors.New("it names no subject")
	}
	c.start, err = strconv.ParseUint(fields[0], 10, 64)
	if err != nil {
		return c, errors.New("its start is not a seq")
	}
	c.next, err = strconv.ParseUint(fields[1], 10, 64)
	if err != nil {
		return c, errors.New("its position is not a seq")
	}

	for _, field := range fields[2:] {
		id, err := erasure.ParseSubjectID(field)
		if err != nil {
			return c, err
		}
		c.subjects = append(c.subjects, id)
	}
	return c, nil
}

// startPlaintextSearch returns the first part of the search for the plaintext that the erasure of
// subjects has left. It skips the segments without a subject index, unless scansOlder is set.
func (s *Service) startPlaintextSearch(subjects []erasure.SubjectID, scansOlder bool) *Plaintext {
	at := plaintextCursor{subjects: subjects}
	if !scansOlder {
		indexedFrom, err := s.SubjectIndex.SubjectsIndexedFrom()
		if err != nil {
			failed := newPlaintext()
			failed.Incomplete = s.DescribeError(err)
			return failed
		}
		at.start, at.next = indexedFrom, indexedFrom
	}

	part, err := s.searchPlaintext(at)
	if err != nil {
		// The node is busy. The client can wait for its turn without repeating the erasure.
		part = newPlaintext()
		part.Next = at.String()
	}
	part.SearchedFrom = at.start
	return part
}

// ContinuePlaintextSearch returns the part of a search that follows the one whose Next is cursor.
func (s *Service) ContinuePlaintextSearch(cursor string) (*Plaintext, error) {
	at, err := parsePlaintextCursor(cursor)
	if err != nil {
		return nil, &RejectedError{Reason: InvalidCursor, Detail: fmt.Sprintf("invalid cursor: %v; send the `next` of the preceding part", err)}
	}

	// A member that lags would miss the newest versions.
	if err := s.Caller.Barrier(); err != nil {
		return nil, err
	}
	return s.searchPlaintext(at)
}

// searchPlaintext returns the part of a search that starts at a cursor. It stops after a quarter of a
// request's time, but not before it has examined one entry. It fails only if it is not admitted.
func (s *Service) searchPlaintext(at plaintextCursor) (*Plaintext, error) {
	if err := s.Turn.Admit(); err != nil {
		return nil, err
	}
	defer s.Turn.End()

	ctx, cancel := s.Caller.WaitContext()
	defer cancel()
	stop := quarterOfDeadline(ctx)

	subjects := make(SubjectSet)
	for _, id := range at.subjects {
		subjects[id] = true
	}
	counter := s.newPlaintextCounter(func(seq uint64, id erasure.SubjectID) bool { return seq >= at.start && subjects[id] })

	values := feed.OfSubjects(s.Ledger, subjects.sorted(), nil, at.next, s.Ledger.NextSeq(), true)
	defer values.Close()
	for isFirst := true; !counter.hasFailed() && values.Next(); isFirst = false {
		e := values.Entry()
		isFull := s.Thresholds.IsReached("privacy.maxPlaintextKeys", len(counter.searched), maxPlaintextKeys)
		if !isFirst && (isFull || time.Now().After(stop)) {
			at.next = e.Seq
			counter.found.Next = at.String()
			break
		}

		envelope, hasSubject := erasure.ParseEnvelope(e.ContentType)
		if hasSubject && subjects[envelope.Key.Subject] && s.canErase(e.Key) {
			counter.addKey(ctx, e, envelope.Key.Subject)
		}
		if err := s.Turn.Yield(); err != nil {
			counter.fail(err)
		}
	}
	if err := values.Err(); err != nil {
		counter.fail(err)
	}
	return counter.found, nil
}
