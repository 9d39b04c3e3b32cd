package journal

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// This file has the checks that apply only to a book that the node decides.

// checkDecision checks who has written the valid record in e, and the reason of a decline.
func (c *RuleCheck) checkDecision(book *accounts.Book, e *Entry, r *transfer.Record, hold *accounts.Hold) error {
	isRestored := r.Outcome == transfer.Declined && r.IsRestored
	if isRestored || slices.ContainsFunc(r.Adds, func(add transfer.Add) bool { return add.Force }) {
		writer, err := c.findWriter(e)
		if err != nil {
			return err
		}

		c.breach(e, book.CheckForce(r, writer))
		if isRestored && !writer.IsAdmin {
			c.breach(e, accounts.Violate(accounts.RuleDecline, e.Key, "only an admin restores a decline, and %q is none", e.Writer))
			return nil
		}
	}

	switch {
	case r.Outcome == transfer.Applied:
		// Each add is checked at its own entry.
	case r.IsEarlyVoid():
		// It only needs a new key, which checkKeyIsNew has checked.
	case isRestored:
		c.notes.Gaps.addRestored(book.Records, e.Seq)
	default:
		return c.checkDecline(book, e, r, hold)
	}
	return nil
}

// checkDecline compares the reason of a declined record with the decision at its seq.
func (c *RuleCheck) checkDecline(book *accounts.Book, e *Entry, r *transfer.Record, hold *accounts.Hold) error {
	// A request that breaks a rule leaves its id open. This also ensures that all its accounts are the book's.
	asApplied := *r
	asApplied.Outcome, asApplied.Reason = transfer.Applied, nil
	if v := book.CheckRecord(e.Key, &asApplied, hold); v != nil {
		c.breach(e, accounts.Violate(accounts.RuleDecline, e.Key, "this transfer cannot have an outcome: %v", v))
		return nil
	}

	states := make(map[string]accountState, len(r.Adds))
	for _, add := range r.Adds {
		state, err := c.readState(add.Key, e.Seq)
		if err != nil {
			return err
		}
		states[add.Key] = state
	}

	reason := decide(book, r, states)
	switch {
	case reason == nil:
		c.breach(e, accounts.Violate(accounts.RuleDecline, e.Key, "it is declined with %s, but no add is refused", describe(r.Reason)))
	case *reason != *r.Reason:
		c.breach(e, accounts.Violate(accounts.RuleDecline, e.Key, "it is declined with %s, but the true reason is %s",
			describe(r.Reason), describe(reason)))
	}
	return nil
}

// decide returns the reason for declining the adds of r, or nil if there is none. It changes the states.
func decide(book *accounts.Book, r *transfer.Record, states map[string]accountState) *transfer.Reason {
	for _, add := range r.Adds {
		if add.IfExists && !states[add.Key].isLive {
			return &transfer.Reason{Code: terms.KeyNotFound, Key: add.Key}
		}
	}

	for i, add := range r.Adds {
		state := states[add.Key]
		if state.isLive && !state.isInteger {
			return nil // That is a problem, which leaves the id open.
		}

		sum, refusal := decideAdd(book, r, i, state)
		if refusal != nil {
			return new(transfer.NewReason(add.Key, state.balance, refusal))
		}
		state.balance = sum
		states[add.Key] = state
	}
	return nil
}

func decideAdd(book *accounts.Book, r *transfer.Record, i int, before accountState) (integer.Int, *terms.Refusal) {
	add := r.Adds[i].Limited()
	add.Limits = book.LimitsOf(r, i)
	return add.Decide(before.balance, before.terms)
}

func describe(r *transfer.Reason) string {
	text := r.Code + " for " + humanize.Key(r.Key)
	if r.Balance != "" {
		text += " at the balance " + r.Balance
	}
	if r.Bound != "" {
		text += fmt.Sprintf(" with the bound %s from %.20q", r.Bound, r.Source)
	}
	return text
}

// checkDecidedAdd checks the entry e of add i of an applied record.
func checkDecidedAdd(book *accounts.Book, r *transfer.Record, i int, before accountState, e *Entry) *accounts.Violation {
	if _, refusal := decideAdd(book, r, i, before); refusal != nil {
		reason := transfer.NewReason(e.Key, before.balance, refusal)
		return accounts.Violate(ruleOf(refusal, r.Adds[i]), e.Key, "the transfer is applied, but should have been declined with %s",
			describe(&reason))
	}

	if after := terms.Of(e.ContentType); after != before.terms {
		return accounts.Violate(accounts.RuleTerms, e.Key, "entry %d belongs to a transfer, but changes the terms from %s to %s",
			e.Seq, describeTerms(before.terms), describeTerms(after))
	}
	if !integer.IsCommitted(e.ContentType) {
		return accounts.Violate(accounts.RuleRecordAdds, e.Key, "the add in entry %d has no commitment", e.Seq)
	}
	return nil
}

// ruleOf returns the rule that an add breaks if it is made despite a refusal.
func ruleOf(refusal *terms.Refusal, add transfer.Add) accounts.Rule {
	isDebit := strings.HasPrefix(add.Amount, "-")
	switch {
	case refusal.Code == terms.Overflow:
		return accounts.RuleRecordAdds
	case refusal.Source == terms.FromRequest && refusal.Bound.String() == add.Min, refusal.Source == terms.FromRules && isDebit:
		return accounts.RuleMinimum
	case refusal.Source == terms.FromRequest, refusal.Source == terms.FromRules:
		return accounts.RuleMaximum
	}
	return accounts.RuleTerms
}

func describeTerms(t terms.Terms) string {
	if t.IsZero() {
		return "none"
	}
	return strings.TrimPrefix(t.String(), ";")
}

// checkTermsChange checks the terms of a lone put. checkLoneChange has reported it unless it is an add of 0.
func (c *RuleCheck) checkTermsChange(book *accounts.Book, e *Entry) error {
	before, after := c.knownState(e.Key), terms.Of(e.ContentType)
	if after == before.terms {
		return nil
	}

	writer, err := c.findWriter(e)
	if err != nil {
		return err
	}
	c.breach(e, book.CheckTermsChange(e.Key, writer))

	if !integer.IsCommitted(e.ContentType) {
		c.breach(e, accounts.Violate(accounts.RuleTerms, e.Key, "an add without a commitment has removed the terms %s", describeTerms(before.terms)))
	}

	if after.State != terms.Closed || before.terms.State == terms.Closed {
		return nil
	}
	if before.balance != (integer.Int{}) {
		c.breach(e, accounts.Violate(accounts.RuleTerms, e.Key, "the account is closed with the balance %v", before.balance))
	}
	return c.checkNothingHeld(e, "closed")
}

// checkDelete checks that a delete removes no terms, and strands no held money.
func (c *RuleCheck) checkDelete(e *Entry) error {
	before := c.knownState(e.Key)
	if !before.isLive {
		return nil
	}
	if !before.terms.IsZero() {
		c.breach(e, accounts.Violate(accounts.RuleTerms, e.Key, "the account is deleted with the terms %s", describeTerms(before.terms)))
	}
	return c.checkNothingHeld(e, "deleted")
}

// checkNothingHeld reports e if its account has open holds. action says what e does to the account.
func (c *RuleCheck) checkNothingHeld(e *Entry, action string) error {
	held, err := c.readState(e.Key+transfer.HeldSuffix, e.Seq)
	if held.balance != (integer.Int{}) {
		c.breach(e, accounts.Violate(accounts.RuleTerms, e.Key, "the account is %s while holds have reserved %v", action, held.balance))
	}
	return err
}
