package books

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/journal"
	"github.com/scribe-ledger/scribe/internal/security/position"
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
		result, hasLaterEntries, err = checkPeriod(ctx, c, attempt, allowed, end)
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
	ctx context.Context, c *client.Client, o Options, allowed prefixSet, end periodEnd,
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
	for _, s := range scopes {
		k := newChecker(c, o, allowed, s, result)
		if err := k.run(ctx, o.To); err != nil {
			return nil, false, err
		}
		if end.precedesFuture && !hasLaterEntries {
			if hasLaterEntries, err = k.hasLaterEntries(ctx); err != nil {
				return nil, false, err
			}
		}
	}
	slices.SortFunc(result.Accounts, func(a, b *Account) int { return strings.Compare(a.Key, b.Key) })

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

// A checker adds one scope to a trial balance.
type checker struct {
	*scope
	reporter
	client *client.Client
	// readsStored indicates that the entries are read without decryption. A key with prefixes reads signed
	// answers, which have no such form.
	readsStored  bool
	journal      *journal.Journal
	replacements replacementFinder
	holds        holdFinder
	result       *TrialBalance
}

// newChecker returns a checker for an access key with the allowed prefixes, and reports the prefixes that
// it cannot read.
func newChecker(c *client.Client, o Options, allowed prefixSet, s *scope, result *TrialBalance) *checker {
	k := &checker{scope: s, client: c, readsStored: len(allowed) == 0, result: result,
		reporter: reporter{unreadable: make(map[string]bool)},
		holds:    holdFinder{open: make(map[string]openHold), closed: make(map[string]bool)}}
	isForbidden := func(prefix string) bool { return len(allowed) > 0 && !allowed.covers(prefix) }
	lacksRecords := slices.ContainsFunc(s.recordPrefixes, isForbidden)
	k.report = func(f Finding) {
		if f.Kind == OtherChange && lacksRecords {
			return // A forbidden record may explain it, and the result is incomplete anyway.
		}
		f.IsAccepted = f.IsFault() && slices.Contains(o.Accepted, f.Source.Seq)
		if f.IsAccepted {
			result.Accepted++
		} else if f.IsFault() {
			result.Findings++
		}
		o.Report(f)
	}
	k.journal = journal.New(s, &k.reporter)
	k.replacements = replacementFinder{client: c, report: k.report, replaced: make(map[string]uint64)}
	k.accountPrefixes = k.selectReadable(s.accountPrefixes, allowed)
	k.recordPrefixes = k.selectReadable(s.recordPrefixes, allowed)
	return k
}

// run checks the scope's entries in a period that ends at a time, which may be zero.
func (k *checker) run(ctx context.Context, to time.Time) error {
	if k.earlierDrop != nil {
		k.reportDrop(k.earlierDrop)
	}

	setOpening := func(e *client.Entry) { k.journal.SetOpening(k.convert(e)) }
	if err := k.readBalances(ctx, k.firstSeq, setOpening); err != nil {
		return fmt.Errorf("read the opening balances: %w", err)
	}
	if err := k.postEntries(ctx); err != nil {
		return fmt.Errorf("read the entries of the period: %w", err)
	}
	if err := k.compareClosing(ctx); err != nil {
		return fmt.Errorf("read the closing balances: %w", err)
	}

	result := k.result
	if result.HasRules {
		if err := k.findEarlierHolds(ctx); err != nil {
			return fmt.Errorf("read the holds that were open before the period: %w", err)
		}
		if now := time.Now(); to.IsZero() || to.After(now) {
			to = now
		}
		k.reportOverdue(to)
	}

	result.Accounts = slices.AppendSeq(result.Accounts, maps.Values(k.journal.Accounts))
	result.FirstSeq = min(result.FirstSeq, k.firstSeq)
	result.Transfers += k.journal.Transfers
	result.IsComplete = result.IsComplete && len(k.unreadable) == 0 && !k.replacements.hasFailed
	result.IsSigned = result.IsSigned || k.replacements.isSigned
	return nil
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

// hasLaterEntries reports whether an entry of the accounts or the records follows the period.
func (k *checker) hasLaterEntries(ctx context.Context) (bool, error) {
	for _, prefix := range slices.Concat(k.accountPrefixes, k.recordPrefixes).withoutOverlaps() {
		for _, err := range k.client.Entries(ctx, client.EntriesOptions{Prefix: prefix, From: k.result.EndSeq, Limit: 1, KeysOnly: true}) {
			if err != nil {
				return false, fmt.Errorf("look for entries after the period: %w", err)
			}
			return true, nil
		}
	}
	return false, nil
}

// selectReadable returns the part of wanted that an access key with the allowed prefixes can read, and
// reports the rest. An access key without prefixes reads everything.
func (k *checker) selectReadable(wanted, allowed prefixSet) (readable prefixSet) {
	for _, prefix := range wanted {
		if len(allowed) == 0 || allowed.covers(prefix) {
			readable = append(readable, prefix)
		} else {
			k.reportUnreadable(prefix, nil, "the access key cannot read all keys with this prefix")
		}
	}
	for _, prefix := range allowed {
		if wanted.covers(prefix) {
			readable = append(readable, prefix)
		}
	}
	return readable.withoutOverlaps()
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
			visit(e)
		}
	}
	return nil
}

// A feed lists the period's entries with one prefix.
type feed struct {
	next func() (*client.Entry, error, bool)
	head *client.Entry // nil at the end
}

func (f *feed) advance(endSeq uint64) (err error) {
	f.head, err, _ = f.next()
	if f.head != nil && f.head.Seq >= endSeq {
		f.head = nil
	}
	return err
}

// visitEntries merges the entries in [from, end) of some prefixes by seq.
func (k *checker) visitEntries(ctx context.Context, prefixes prefixSet, from, end uint64, visit func(*client.Entry) error) error {
	// A feed whose prefix has no later entry would otherwise be proven up to the end of the ledger.
	isBeforeEnd := func(reached string) bool {
		at, _ := position.Parse(reached) // The client has made it.
		return at.Size < end
	}

	var feeds []*feed
	for _, prefix := range prefixes.withoutOverlaps() {
		o := client.EntriesOptions{Prefix: prefix, From: from, Stored: k.readsStored, ReadAhead: true, OnSkip: isBeforeEnd}
		next, stop := iter.Pull2(k.client.Entries(ctx, o))
		defer stop()
		f := &feed{next: next}
		if err := f.advance(end); err != nil {
			return err
		}
		feeds = append(feeds, f)
	}

	for {
		var oldest *feed
		for _, f := range feeds {
			if f.head != nil && (oldest == nil || f.head.Seq < oldest.head.Seq) {
				oldest = f
			}
		}
		if oldest == nil {
			return nil
		}

		k.result.IsSigned = k.result.IsSigned || oldest.head.Proven.Signed
		if err := visit(oldest.head); err != nil {
			return err
		}
		if err := oldest.advance(end); err != nil {
			return err
		}
	}
}

func (k *checker) reportDrop(e *client.Entry) {
	k.report(Finding{Kind: Dropped, Key: e.Key, Source: sourceOf(e),
		Problem: "the book was dropped, so no rules held from there on; check the periods before and after it separately"})
}

// postEntries posts the entries of the period.
func (k *checker) postEntries(ctx context.Context) error {
	err := k.visitEntries(ctx, slices.Concat(k.accountPrefixes, k.recordPrefixes), k.firstSeq, k.result.EndSeq, func(e *client.Entry) error {
		entry := k.convert(e)
		if k.precedesRules(e.Key, e.Seq) {
			k.journal.SetOpening(entry)
			return nil
		}

		k.journal.Post(entry)
		if !k.IsRecordKey(e.Key) {
			return nil
		}
		if entry.ChangesRules() && entry.IsDelete {
			k.reportDrop(e)
		}
		if k.result.HasRules {
			k.holds.note(entry)
		}
		return k.replacements.note(ctx, e)
	})
	if err != nil {
		return err
	}
	k.journal.CloseTransfer()
	return k.replacements.flush(ctx)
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
