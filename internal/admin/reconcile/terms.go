package reconcile

import (
	"context"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// A TermsStatus says whether the ledger has a lost change of terms.
type TermsStatus string

// The statuses of a TermsChange.
const (
	TermsRestored   TermsStatus = "restored"    // this run or an earlier one has appended it
	TermsRepeated   TermsStatus = "repeated"    // its client or an operator has made it again
	TermsPending    TermsStatus = "pending"     // appending the tail restores it
	TermsNeedsRules TermsStatus = "needs_rules" // the node does not decide the account's book here, so terms have no effect
	TermsConflict   TermsStatus = "conflict"    // an operator must make it again
)

// A TermsChange is a lost change of an account's terms.
type TermsChange struct {
	// Request makes the same change. It names only the terms that differ from the preceding version's.
	Request terms.Request `json:"request"`
	Status  TermsStatus   `json:"status"`
}

// IsInEffect reports whether the operator has nothing left to do about c.
func (c *TermsChange) IsInEffect() bool {
	return c.Status == TermsRestored || c.Status == TermsRepeated
}

// A termsFinder finds the changes of terms in a tail. An entry has only the resulting terms, so a change is
// the difference from the preceding version.
type termsFinder struct {
	tail  *Tail
	books *accounts.Table // of the surviving ledger
	// lost has the terms that the tail has given each account so far, and expected those that the ledger will
	// have once the operator has repeated the conflicts so far.
	lost, expected map[string]terms.Terms
}

func newTermsFinder(t *Tail, books *accounts.Table) *termsFinder {
	return &termsFinder{tail: t, books: books, lost: map[string]terms.Terms{}, expected: map[string]terms.Terms{}}
}

// describe sets Row.Terms. It must be called for every write of the tail, in order.
func (f *termsFinder) describe(ctx context.Context, w *write) error {
	var transferEnd int // the index after the last add of the latest record
	for i, r := range w.rows {
		if r.ContentType == integer.TransferContentType {
			record, err := transfer.Parse(r.Value)
			if err == nil && record.Outcome == transfer.Applied {
				transferEnd = int(record.FirstAddSeq(uint64(i))) + len(record.Adds)
			}
			continue
		}

		// The lost region may have had a book that this ledger lacks, so terms count outside the books too.
		after := terms.Of(r.ContentType)
		_, isTracked := f.lost[r.Key()]
		book := f.books.Find(r.Key())
		isAccount := book.IsDecidedByNode() && !book.IsRecordKey(r.Key())
		if !isTracked && !isAccount && after.IsZero() {
			continue
		}

		isLoneAdd := i >= transferEnd && integer.IsCommitted(r.ContentType)
		if isLoneAdd {
			if err := f.describeAdd(ctx, r, after); err != nil {
				return err
			}
		}
		f.lost[r.Key()] = after
	}
	return nil
}

// describeAdd sets r.Terms if the lone add r has changed its account's terms to after.
func (f *termsFinder) describeAdd(ctx context.Context, r *Row, after terms.Terms) error {
	before, isKnown := f.lost[r.Key()]
	if !isKnown {
		last, err := firstEntry(f.tail.client.History(ctx, r.Key(), client.HistoryOptions{Before: &f.tail.Common, Limit: 1}))
		if err != nil {
			return err
		}
		if last != nil {
			before = terms.Of(last.ContentType)
		}
	}

	if before != after {
		request := requestFor(before, after)
		r.Terms = &TermsChange{Request: request, Status: f.findStatus(r, request)}
	}
	return nil
}

// requestFor returns the request that changes the terms before to after.
func requestFor(before, after terms.Terms) (r terms.Request) {
	if after.Min != before.Min {
		r.Min = boundText(after.Min)
	}
	if after.Max != before.Max {
		r.Max = boundText(after.Max)
	}
	if after.State != before.State {
		r.State, r.Reopen = after.State.String(), before.State == terms.Closed
	}
	return r
}

func boundText(b terms.Bound) terms.BoundText {
	if !b.IsStated() {
		return terms.Inherited
	}
	return terms.BoundText(b.String())
}

func (f *termsFinder) findStatus(r *Row, request terms.Request) TermsStatus {
	switch {
	case !f.books.Find(r.Key()).IsDecidedByNode():
		return TermsNeedsRules
	case r.State == Appended || r.State == Reconciled:
		return TermsRestored
	case r.State == Retried:
		return TermsRepeated
	case r.isPending():
		return TermsPending
	case r.Since == nil:
		// An earlier write of the account is held back.
		return TermsConflict
	}

	// An unfreeze is only in effect if it does not follow a freeze that the operator is told to repeat.
	current, followsConflict := f.expected[r.Key()]
	if !followsConflict {
		current = terms.Of(r.Since.ContentType)
	}
	change, err := request.Change()
	next, isAllowed := change.Apply(current)
	if err == nil && isAllowed && next == current {
		return TermsRepeated
	}
	f.expected[r.Key()] = next
	return TermsConflict
}
