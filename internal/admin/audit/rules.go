package audit

import (
	"context"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/payments/journal"
)

// ruleProgress is how far the account rules have been checked.
type ruleProgress struct {
	// Next is the seq at which the check resumes. It is nil until the ledger has had a book, so that
	// the state of any other ledger stays in the format of feature level 10.
	Next *uint64 `json:"next,omitempty"`
	// Books has the seqs of the entries that store the books at Next.
	Books []uint64 `json:"books,omitempty"`
	// Notes describes the entries before Next. The state of an auditor that does not know terms lacks it.
	Notes *journal.Notes `json:"notes,omitempty"`
}

// begin schedules the check, unless it has begun. It starts at seq 0, because an auditor that does not know
// account rules may have passed over a declaration.
func (p *ruleProgress) begin() {
	if p.Next == nil {
		p.Next = new(uint64)
	}
}

// A bookSource is a Source that states whether its ledger has books. That only matters for entries which an
// older auditor has audited: the audit finds any other declaration by itself.
type bookSource interface {
	HasBooks(ctx context.Context) bool
}

// A BookCoverage states that a book's current rules were checked from their entry on.
type BookCoverage struct {
	Key   string // of the rules
	Since uint64 // their seq
}

// skipRules notes that the rules are not checked, if the ledger has any.
func (a *Auditor) skipRules(r *Report, reason string) {
	if a.state.rules.Next != nil {
		r.skip("the account rules, which were not checked " + reason)
	}
}

// checkRules replays the entries that the account rules have not been checked for.
func (a *Auditor) checkRules(ctx context.Context, l *catalogLoader, r *Report) error {
	mayHaveMissedBook := a.state.rules.Next == nil && r.Before > 0
	if s, ok := l.source.(bookSource); ok && mayHaveMissedBook && s.HasBooks(ctx) {
		a.state.rules.begin()
	}

	progress := a.state.rules
	if progress.Next == nil {
		return nil
	}
	if a.opts.NoValues {
		a.skipRules(r, "without values")
		return nil
	}
	if progress.Notes == nil {
		// The entries so far had fewer checks, if any.
		progress = ruleProgress{Next: new(uint64), Notes: new(journal.Notes)}
	}

	// An id must never have been used, so the check needs the entries before the first book too.
	if err := l.load(ctx, 0, l.to.Size); err != nil {
		return err
	}
	history := &catalogHistory{catalog: l.catalog}
	books, err := history.readEntries(progress.Books)
	if err != nil {
		return err
	}
	report := func(b journal.Breach) { r.addBounded(breachFinding(l.source.Name(), b)) }
	check, err := journal.NewRuleCheck(history, books, *progress.Notes, report)
	if err != nil {
		return err
	}
	if err := history.replay(ctx, *progress.Next, l.to.Size, check.Add); err != nil {
		return err
	}

	next := check.Finish(l.to.Size)
	r.hasPendingTransfer = next < l.to.Size
	if r.hasPendingTransfer {
		r.skip(fmt.Sprintf("the transfer in entry %d, which does not end within the checkpoint", next))
	}

	progress = ruleProgress{Next: &next, Books: check.Books(), Notes: new(check.Notes())}
	if books, err = history.readEntries(progress.Books); err != nil {
		return err
	}
	for _, e := range books {
		r.Books = append(r.Books, BookCoverage{Key: e.Key, Since: e.Seq})
	}
	r.Gaps = progress.Notes.Gaps
	a.state.rules = progress
	return a.saveFindings(r)
}

func breachFinding(file string, b journal.Breach) Finding {
	return Finding{Kind: KindAccounts, File: file, Seq: &b.Seq, Key: []byte(b.Key), Rule: string(b.Violation.Rule),
		Problem: b.Violation.Error()}
}

// isWithin reports whether p refers only to the first size entries.
func (p *ruleProgress) isWithin(size uint64) bool {
	if p.Next == nil {
		return len(p.Books) == 0
	}
	return *p.Next <= size && !slices.ContainsFunc(p.Books, func(seq uint64) bool { return seq >= *p.Next })
}
