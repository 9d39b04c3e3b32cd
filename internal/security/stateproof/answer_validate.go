package stateproof

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/tlog"
)

// These limits keep a member from padding a claim. Each is above anything that a node computes: a
// prefix is the start of a key, and a cursor is at most the key of a row and one more byte.
const (
	maxClaimPrefixBytes = tlog.MaxKeyBytes
	maxCursorBytes      = 2 * tlog.MaxKeyBytes
)

// Validate returns an error if s breaks a rule of docs/reference/format/answer.md that needs neither
// the ledger nor the results' records. Clients reject such a statement.
//
// An honest node never signs one, whatever the question, so a signature on it proves a fault. A rule
// that a caller's question alone could break does not belong here, because the caller could then have
// an honest ledger accused. [Entries.Results] and [Statement.CheckKeepable] have those rules.
func (s *Statement) Validate() error {
	if err := s.validateSize(); err != nil {
		return err
	}
	if err := s.validateScope(); err != nil {
		return err
	}
	if s.Question.Kind == AskQuery {
		return s.validateQuery()
	}
	if s.Exact {
		return errors.New("the answer claims an exact count of uncovered documents, but is not for a query")
	}
	if s.Question.Kind == AskKeys {
		return s.validateKeys()
	}
	return s.validateList()
}

// validateSize checks that s is about the requested state.
func (s *Statement) validateSize() error {
	q, all := s.Question, s.Checkpoint.Size
	want := min(all, cmp.Or(q.AsOf, all))
	endsAtTime := q.ByTime && s.Size < want
	if s.Size != want && !endsAtTime {
		return fmt.Errorf("the answer is as of %d entries, want %d", s.Size, want)
	}
	for _, n := range s.Results {
		if n > s.Size {
			return fmt.Errorf("the answer returns entry %d, which is not in its state", n-1)
		}
	}
	return nil
}

func (s *Statement) validateScope() error {
	if len(s.Scope) > maxPrefixes || !s.Scope.isValid() {
		return errors.New("the answer has an invalid list of prefixes")
	}
	for _, prefix := range s.Scope {
		if len(prefix) > maxClaimPrefixBytes {
			return fmt.Errorf("the answer has a prefix of %d bytes, but the limit is %d", len(prefix), maxClaimPrefixBytes)
		}
	}
	return nil
}

var errKeyOutsideScope = errors.New("the answer is about a key outside its prefixes")

func (s *Statement) validateKeys() error {
	keys := s.Question.Keys
	if len(s.Results) != len(keys) {
		return fmt.Errorf("the answer has %d results for %d keys", len(s.Results), len(keys))
	}
	if s.More {
		return errors.New("the answer about keys claims that more results follow")
	}
	for i, k := range keys {
		if !s.Scope.HasKey([]byte(k.Key)) {
			return errKeyOutsideScope
		}
		// A result is its seq plus 1. A write could otherwise pass for its own predecessor.
		if k.Before > 0 && s.Results[i] > k.Before {
			return fmt.Errorf("the answer returns entry %d as a version before entry %d", s.Results[i]-1, k.Before)
		}
	}
	return nil
}

// validatePage checks the results of any question that has a limit.
func (s *Statement) validatePage() error {
	if uint64(len(s.Results)) > s.Question.Limit {
		return fmt.Errorf("the answer has %d results, but the question's limit is %d", len(s.Results), s.Question.Limit)
	}
	seen := make(map[uint64]bool, len(s.Results))
	for _, n := range s.Results {
		if n == 0 {
			return errors.New("the answer lists a result that is not an entry")
		}
		if seen[n] {
			return fmt.Errorf("the answer repeats entry %d", n-1)
		}
		seen[n] = true
	}
	return nil
}

// validateList checks a range, a history or a list of changes.
func (s *Statement) validateList() error {
	q := s.Question
	if err := s.validatePage(); err != nil {
		return err
	}
	if s.More && len(s.Results) == 0 {
		return errors.New("the answer claims that more results follow, but has none")
	}
	if q.Kind == AskHistory && !s.Scope.HasKey(q.Key) {
		return errKeyOutsideScope
	}
	for i, n := range s.Results {
		if q.Kind == AskChanges && n <= q.First {
			return fmt.Errorf("the answer returns entry %d as a change from entry %d on", n-1, q.First)
		}
		if i == 0 {
			continue
		}
		ascends := n > s.Results[i-1]
		if (q.Kind == AskHistory && ascends) || (q.Kind == AskChanges && !ascends) {
			return errors.New("the answer has its results in the wrong order")
		}
	}
	return nil
}

func (s *Statement) validateQuery() error {
	if err := s.validatePage(); err != nil {
		return err
	}
	d, err := s.parseDefinition()
	if err != nil {
		return err
	}
	if s.Supplement > uint64(len(d.Fields))+1 {
		return errors.New("the answer names a supplement with more fields than its index has")
	}
	if err := s.validateCursor(); err != nil {
		return err
	}
	return s.validateCoverage()
}

// parseDefinition returns the definition in the answer to a query. Only its canonical form parses,
// which also limits its length.
func (s *Statement) parseDefinition() (*index.Definition, error) {
	d, isReady, err := index.ParseDefinition(s.Definition)
	if err != nil || !isReady || d.Name != s.Question.Index {
		return nil, fmt.Errorf("the answer has no ready definition of index %.80q", s.Question.Index)
	}
	return d, nil
}

func (s *Statement) validateCursor() error {
	q := s.Question
	switch {
	case len(s.Cursor) > maxCursorBytes:
		return fmt.Errorf("the answer has a cursor of %d bytes, but the limit is %d", len(s.Cursor), maxCursorBytes)
	case s.More != (len(s.Cursor) > 0):
		return errors.New("the answer must have a cursor if more results follow, and otherwise none")
	case s.More && s.Size == 0:
		// The next page would be as of 0 entries, which a question reads as "now". The empty state's
		// claim of completeness would then apply to the results of another state.
		return errors.New("the answer claims that more results follow in an empty state")
	case s.More && len(q.Cursor) > 0 && !q.isInOrder(bytes.Compare(s.Cursor, q.Cursor)):
		return errors.New("the answer has a cursor that does not advance")
	}
	return nil
}

// validateCoverage allows a count of uncovered documents only where an audit can recompute it.
func (s *Statement) validateCoverage() error {
	// An empty state has no documents, so its count of 0 is exact on any page of any index.
	claimsCount := s.Uncovered > 0 || (s.Exact && s.Size > 0)
	switch {
	case claimsCount && s.Supplement == 0:
		return errors.New("the answer counts uncovered documents without a supplement")
	case claimsCount && len(s.Question.Cursor) > 0:
		return errors.New("the answer counts uncovered documents after the first page")
	}
	return nil
}
