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
	"github.com/scribe-ledger/scribe/internal/security/position"
)

// Options select the books to check.
type Options struct {
	Period
	Accounts, Records []string      // prefixes
	Report            func(Finding) // called for each finding, usually as it is found
	// Accepted has the seqs of the entries whose findings an operator has dealt with.
	Accepted []uint64
}

// A TrialBalance is the result of Check.
type TrialBalance struct {
	Accounts         []*Account // in key order
	Transfers        uint64     // those that count
	Findings         uint64     // the faults that are not accepted
	Accepted         uint64     // the other faults
	IsComplete       bool       // nothing was Unreadable
	FirstSeq, EndSeq uint64     // the period has the entries [FirstSeq, EndSeq)
	IsSigned         bool       // see client.Proven.Signed
	End
}

// Total returns the sums of all accounts.
func (b *TrialBalance) Total() *Account {
	total := new(Account)
	for _, a := range b.Accounts {
		total.Opening.Add(&total.Opening, &a.Opening)
		total.Debits.Add(&total.Debits, &a.Debits)
		total.Credits.Add(&total.Credits, &a.Credits)
		total.Other.Add(&total.Other, &a.Other)
		total.Closing.Add(&total.Closing, &a.Closing)
	}
	return total
}

// Check computes the trial balance of a period with a verifying client. A finding is not an error.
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
		k := newChecker(c, attempt, allowed)
		result, err = k.run(ctx, o.From, end.size)
		if err == nil && end.precedesFuture {
			hasLaterEntries, err = k.hasLaterEntries(ctx)
		}
		return cmp.Or(err, holdErr)
	})
	if err != nil {
		return nil, err
	}
	result.End = end.describe(hasLaterEntries)
	return result, held.visit(o.Report)
}

// A checker is one attempt of Check.
type checker struct {
	journal
	client       *client.Client
	replacements replacementFinder
	result       TrialBalance
}

// newChecker returns a checker for an access key with the allowed prefixes, and reports the prefixes that
// it cannot read.
func newChecker(c *client.Client, o Options, allowed prefixSet) *checker {
	k := &checker{client: c, journal: journal{accounts: make(map[string]*Account), unreadable: make(map[string]bool)}}
	isForbidden := func(prefix string) bool { return len(allowed) > 0 && !allowed.covers(prefix) }
	lacksRecords := slices.ContainsFunc(o.Records, isForbidden)
	k.report = func(f Finding) {
		if f.Kind == OtherChange && lacksRecords {
			return // A forbidden record may explain it, and the result is incomplete anyway.
		}
		f.IsAccepted = f.IsFault() && slices.Contains(o.Accepted, f.Source.Seq)
		if f.IsAccepted {
			k.result.Accepted++
		} else if f.IsFault() {
			k.result.Findings++
		}
		o.Report(f)
	}
	k.replacements = replacementFinder{client: c, report: k.report, replaced: make(map[string]uint64)}
	k.accountPrefixes = k.selectReadable(o.Accounts, allowed)
	k.recordPrefixes = k.selectReadable(o.Records, allowed)
	k.result.IsSigned = len(allowed) > 0
	return k
}

// run checks the entries from a time on, among the ledger's first size entries.
func (k *checker) run(ctx context.Context, from time.Time, size uint64) (*TrialBalance, error) {
	k.result.EndSeq = size
	if !from.IsZero() {
		first, err := k.client.SizeBefore(ctx, from)
		if err != nil {
			return nil, fmt.Errorf("find the start of the period: %w", err)
		}
		k.result.FirstSeq = min(first, size) // The proof may be of a later state.
	}
	if err := k.readBalances(ctx, k.result.FirstSeq, k.setOpening); err != nil {
		return nil, fmt.Errorf("read the opening balances: %w", err)
	}
	if err := k.postEntries(ctx); err != nil {
		return nil, fmt.Errorf("read the entries of the period: %w", err)
	}
	if err := k.compareClosing(ctx); err != nil {
		return nil, fmt.Errorf("read the closing balances: %w", err)
	}
	k.result.Accounts = slices.SortedFunc(maps.Values(k.accounts), func(a, b *Account) int { return strings.Compare(a.Key, b.Key) })
	k.result.Transfers = k.transfers
	k.result.IsComplete = len(k.unreadable) == 0 && !k.replacements.hasFailed
	k.result.IsSigned = k.result.IsSigned || k.replacements.isSigned
	// The opening balances are not checked, but transfers alone would have left their sum at 0.
	if opening := &k.result.Total().Opening; k.result.IsComplete && opening.Sign() != 0 {
		k.report(Finding{Kind: Warning, Problem: fmt.Sprintf("the accounts open with a total of %v instead of 0; "+
			"check the earlier periods, and that --accounts covers all accounts", opening)})
	}
	return &k.result, nil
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

// withoutOverlaps returns a set that covers the same keys, each with only one prefix.
func (s prefixSet) withoutOverlaps() (distinct prefixSet) {
	for _, prefix := range slices.Sorted(slices.Values(s)) {
		if !distinct.covers(prefix) {
			distinct = append(distinct, prefix)
		}
	}
	return distinct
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

// isInPeriod reports whether entries of the period follow a position. It ends a feed whose prefix has no
// later entry, which would otherwise be proven up to the end of the ledger.
func (k *checker) isInPeriod(reached string) bool {
	at, _ := position.Parse(reached) // The client has made it.
	return at.Size < k.result.EndSeq
}

// postEntries merges the entries of all prefixes by seq, and posts them.
func (k *checker) postEntries(ctx context.Context) error {
	var feeds []*feed
	for _, prefix := range slices.Concat(k.accountPrefixes, k.recordPrefixes).withoutOverlaps() {
		o := client.EntriesOptions{Prefix: prefix, From: k.result.FirstSeq, ReadAhead: true, OnSkip: k.isInPeriod}
		next, stop := iter.Pull2(k.client.Entries(ctx, o))
		defer stop()
		f := &feed{next: next}
		if err := f.advance(k.result.EndSeq); err != nil {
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
			k.closeTransfer()
			return k.replacements.flush(ctx)
		}
		k.result.IsSigned = k.result.IsSigned || oldest.head.Proven.Signed
		k.post(oldest.head)
		if k.recordPrefixes.covers(oldest.head.Key) {
			if err := k.replacements.note(ctx, oldest.head); err != nil {
				return err
			}
		}
		if err := oldest.advance(k.result.EndSeq); err != nil {
			return err
		}
	}
}

// compareClosing checks that the computed balances are those that a read at the period's end gives. Only
// a false signed answer can make them differ.
func (k *checker) compareClosing(ctx context.Context) error {
	differs := make(map[string]bool)
	for key, account := range k.accounts {
		differs[key] = account.Closing.Sign() != 0 // until the key turns out to be live
	}
	err := k.readBalances(ctx, k.result.EndSeq, func(e *client.Entry) {
		balance, isInteger := balanceOf(e)
		switch account := k.accounts[e.Key]; {
		case e.SubjectID != "":
			delete(differs, e.Key) // Its key may have been erased or restored between the reads.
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
