package books

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/prefixset"
	"github.com/scribe-ledger/scribe/internal/payments/journal"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// Options select the books to check.
type Options struct {
	Period
	// Accounts and Records are prefixes. Without Accounts, Check reads the rules of the books with those
	// Records, or of all books.
	Accounts, Records []string
	Report            func(Finding) // called for each finding, usually as it is found
	// Accepted has the seqs of the entries whose findings an operator has dealt with.
	Accepted []uint64
}

// Check computes the trial balance of a period with a verifying client. A finding is not an error.
// It returns ErrNoRules if it has neither accounts nor a book to check.
func Check(ctx context.Context, c *client.Client, o Options) (*TrialBalance, error) {
	allowed, err := c.KeyPrefixes(ctx)
	if err != nil {
		return nil, err
	}
	var result *TrialBalance
	var hasLaterEntries bool
	// held has the findings of an attempt that may be discarded.
	var held spool[Finding]
	defer held.close()
	end, err := readPeriod(ctx, c, o.Period, func(end periodEnd) (err error) {
		holdErr := held.close()
		attempt := o
		if end.mayMove {
			attempt.Report = func(f Finding) {
				if holdErr == nil {
					holdErr = held.add(f)
				}
			}
		}
		result, hasLaterEntries, err = checkPeriod(ctx, c, attempt, prefixset.Of(allowed...), end)
		return cmp.Or(err, holdErr)
	})
	if err != nil {
		return nil, err
	}
	result.End = end.describe(hasLaterEntries)
	return result, held.visit(o.Report)
}

// checkPeriod is one attempt of Check. It also reports whether entries of the books follow a period that
// precedes only future times.
func checkPeriod(
	ctx context.Context, c *client.Client, o Options, allowed prefixset.Set, end periodEnd,
) (_ *TrialBalance, hasLaterEntries bool, _ error) {
	result := &TrialBalance{HasRules: len(o.Accounts) == 0, IsComplete: true, EndSeq: end.size, IsSigned: len(allowed) > 0}
	var first uint64
	if !o.From.IsZero() {
		size, err := c.SizeBefore(ctx, o.From)
		if err != nil {
			return nil, false, fmt.Errorf("find the start of the period: %w", err)
		}
		first = min(size, end.size) // The proof may be of a later state.
	}
	scopes, err := findScopes(ctx, c, o, first, end.size)
	if err != nil {
		return nil, false, err
	}

	result.FirstSeq = end.size
	checkers := make([]*checker, len(scopes))
	for i, s := range scopes {
		checkers[i] = newChecker(c, o, allowed, s, result)
		result.FirstSeq = min(result.FirstSeq, s.firstSeq)
	}

	p := newPass(c, o, allowed, checkers, result)
	if err := p.readOpening(ctx, checkers); err != nil {
		return nil, false, fmt.Errorf("read the opening balances: %w", err)
	}
	if err := p.run(ctx, o.Period); err != nil {
		return nil, false, fmt.Errorf("read the entries of the period: %w", err)
	}

	for _, k := range checkers {
		k.journal.CloseTransfer()
		if err := p.compareClosing(ctx, k); err != nil {
			return nil, false, fmt.Errorf("read the closing balances: %w", err)
		}
		k.finish(o.To)
	}
	slices.SortStableFunc(result.Accounts, compareLines)

	if end.precedesFuture {
		hasLaterEntries, err = p.hasLaterEntries(ctx)
		if err != nil {
			return nil, false, err
		}
	}

	// The opening balances are not checked, but transfers alone would have left their sum at 0. A book can
	// start with any balances.
	if !result.HasRules && result.IsComplete {
		if opening := &result.Totals()[0].Opening; opening.Sign() != 0 {
			o.Report(Finding{Kind: Warning, Problem: fmt.Sprintf("the accounts open with a total of %v instead of 0; "+
				"check the earlier periods, and that --accounts covers all accounts", opening)})
		}
	}
	return result, hasLaterEntries, nil
}

// count counts a finding, and reports it.
func (b *TrialBalance) count(o Options, f Finding) {
	f.IsAccepted = f.IsFault() && slices.Contains(o.Accepted, f.Source.Seq)
	switch {
	case f.IsAccepted:
		b.Accepted++
	case f.IsFault():
		b.Findings++
	case f.Kind == Unreadable:
		b.IsComplete = false
	}
	o.Report(f)
}

// A checker adds one scope to a trial balance.
type checker struct {
	*scope
	reporter
	client  *client.Client
	journal *journal.Journal
	holds   openHolds
	result  *TrialBalance
}

// newChecker returns a checker for an access key with the allowed prefixes, and reports the prefixes that
// it cannot read, and a drop before the scope's rules.
func newChecker(c *client.Client, o Options, allowed prefixset.Set, s *scope, result *TrialBalance) *checker {
	k := &checker{scope: s, client: c, result: result, reporter: reporter{unreadable: make(map[string]bool)}, holds: make(openHolds)}
	isForbidden := func(prefix string) bool { return len(allowed) > 0 && !allowed.Covers(prefix) }
	lacksRecords := slices.ContainsFunc(s.recordPrefixes, isForbidden)
	k.report = func(f Finding) {
		if f.Kind == OtherChange && lacksRecords {
			return // A forbidden record may explain it, and the result is incomplete anyway.
		}
		result.count(o, f)
	}
	k.journal = journal.New(s, &k.reporter)
	k.accountPrefixes = k.selectReadable(s.accountPrefixes, allowed)
	k.recordPrefixes = k.selectReadable(s.recordPrefixes, allowed)
	if s.earlierDrop != nil {
		k.reportDrop(s.earlierDrop)
	}
	return k
}

// setOpening takes a version of an account that precedes the period.
func (k *checker) setOpening(e *client.Entry) {
	entry := k.convert(e)
	k.journal.SetOpening(entry)
	if _, isInteger := entry.Balance(); !isInteger {
		delete(k.journal.Accounts, e.Key) // An account that has ended before the period has no line.
	}
}

// post takes the period's next entry of the accounts or the records.
func (k *checker) post(e *client.Entry) {
	entry := k.convert(e)
	if k.precedesRules(e.Key, e.Seq) {
		k.journal.SetOpening(entry)
		return
	}

	k.journal.Post(entry)
	if !k.IsRecordKey(e.Key) {
		return
	}
	if entry.ChangesRules() && entry.IsDelete {
		k.reportDrop(e)
	}
	if k.result.HasRules {
		k.holds.note(entry)
	}
}

// finish adds the scope's lines to the result, for a period that ends at a time, which may be zero.
func (k *checker) finish(to time.Time) {
	if k.result.HasRules {
		if now := time.Now(); to.IsZero() || to.After(now) {
			to = now
		}
		k.reportOverdue(to)
		k.reportEarlierHolds()
	}

	k.result.Transfers += k.journal.Transfers
	for _, account := range k.journal.Accounts {
		k.addLine(account)
	}
}

func (k *checker) addLine(a *journal.Account) {
	l := &BalanceLine{Key: a.Key, Prefix: k.subtotalOf(strings.TrimSuffix(a.Key, transfer.HeldSuffix)), Unit: k.displayUnit(a.Key),
		Opening: a.Opening, Debits: a.Debits, Credits: a.Credits, Other: a.Other, Closing: a.Closing,
		PostedDebits: a.PostedDebits, PostedCredits: a.PostedCredits, Accounts: 1}
	if k.result.HasRules && l.sumsHolds() {
		l.Held.Set(&l.Closing)
		l.Accounts, k.result.HasHolds = 0, true
	}
	k.result.Accounts = append(k.result.Accounts, l)
}

// convert returns an entry for the journal, and reports an account whose value is withheld. An encrypted
// value is never a balance, because no add can read or write one.
func (k *checker) convert(e *client.Entry) *journal.Entry {
	if e.Op == client.OpPut && !e.HasValue && e.Size > 0 && e.SubjectID == "" && k.IsAccountKey(e.Key) {
		// Unreachable: the client's Entry.matchFields rejects a listed entry that lacks such a value.
		k.reportUnreadable(e.Key, sourceOf(e), "its value cannot be read")
	}
	return toJournalEntry(e)
}

// selectReadable returns the part of wanted that an access key with the allowed prefixes can read, and
// reports the rest. An access key without prefixes reads everything.
func (k *checker) selectReadable(wanted, allowed prefixset.Set) prefixset.Set {
	var readable []string
	for _, prefix := range wanted {
		if len(allowed) == 0 || allowed.Covers(prefix) {
			readable = append(readable, prefix)
		} else {
			k.reportUnreadable(prefix, nil, "the access key cannot read all keys with this prefix")
		}
	}
	for _, prefix := range allowed {
		if wanted.Covers(prefix) {
			readable = append(readable, prefix)
		}
	}
	return prefixset.Of(readable...)
}

// readBalances visits the live versions of the accounts among the ledger's first size entries.
func (k *checker) readBalances(ctx context.Context, size uint64, visit func(*client.Entry)) error {
	if size == 0 {
		return nil
	}
	for _, prefix := range k.accountPrefixes {
		for e, err := range k.client.Range(ctx, client.RangeOptions{Prefix: prefix, AsOfSeq: new(size - 1), ReadAhead: true}) {
			if err != nil {
				return err
			}
			k.result.IsSigned = k.result.IsSigned || e.Proven.Signed
			if k.IsAccountKey(e.Key) {
				visit(e)
			}
		}
	}
	return nil
}

func (k *checker) reportDrop(e *client.Entry) {
	k.report(Finding{Kind: Dropped, Key: e.Key, Source: sourceOf(e),
		Problem: "the book was dropped, so no rules held from there on; check the periods before and after it separately"})
}

// compareClosing checks that the computed balances are those that a read at the period's end gives. Only
// a false signed answer can make them differ.
func (k *checker) compareClosing(ctx context.Context) error {
	differs := make(map[string]bool)
	for key, account := range k.journal.Accounts {
		differs[key] = account.Closing.Sign() != 0 // until the key turns out to be live
	}
	err := k.readBalances(ctx, k.result.EndSeq, func(e *client.Entry) {
		balance, isInteger := toJournalEntry(e).Balance()
		switch account := k.journal.Accounts[e.Key]; {
		case account != nil:
			differs[e.Key] = account.Closing.Cmp(balance) != 0
		case isInteger:
			differs[e.Key] = true
		}
	})
	if err != nil {
		return err
	}
	for key, isDifferent := range differs {
		if isDifferent {
			return &client.ProofError{Step: "record", Err: fmt.Errorf("the balance of %q is not the result of its listed changes", key)}
		}
	}
	return nil
}
