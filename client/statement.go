package client

import (
	"cmp"
	"context"
	"iter"
	"math/big"
	"time"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
)

// StatementOptions configures [Client.Statement] and [Client.PostedStatement].
type StatementOptions struct {
	Before   *uint64   // if set, only lines with a smaller seq; pass the last line's Seq to continue
	Limit    uint64    // total lines; 0 means no limit
	From, To time.Time // written at or after From, and before To; zero means unbounded
}

// A StatementLine is one change of a balance.
type StatementLine struct {
	Seq  uint64
	Time time.Time
	// Amount is Balance minus the preceding balance, or nil if either value is not an integer. An
	// absent or deleted key counts as 0.
	Amount  *big.Int
	Balance *big.Int // nil if the value is not an integer
	Entry   *Entry   // the version of the account
	// Others has the other entries of Entry.Batch that the caller may read, in seq order, with their
	// values. Lines of the same batch share them.
	Others []*Entry
	// Incomplete indicates that Others is empty because the batch has more than 100 entries or the
	// server is an archive reader, or that one of them lacks a value that is not erased, such as one
	// of 32 KiB or more. [Client.Entries] lists the whole batch.
	Incomplete bool
	// TransferKey is the key of the applied transfer whose record has this line's account and amount at
	// this place, if the caller may read that record. In a batch of more than 100 entries, it is set only if
	// the record is the first entry, as that of a payout is.
	TransferKey string
}

// A page of statement lines needs at most stateproof.MaxLimit other entries, which is one request.
const statementPageLines, maxStatementBatch = 100, 100

// Statement iterates over the changes of the balance at key, newest first. Its errors are those of
// [Client.History].
//
// With Options.Verifiers, the client proves that no line is omitted, even with InclusionOnly, and so
// proves the amounts. Each of the other entries is proven to be in the ledger, with the time and
// principal of its line, but the extent of a batch is the server's claim. See
// https://github.com/scribe-ledger/scribe/blob/main/docs/reference/format/answer.md.
func (c *Client) Statement(ctx context.Context, key string, o StatementOptions) iter.Seq2[*StatementLine, error] {
	return func(yield func(*StatementLine, error) bool) {
		for page, err := range c.statementPages(ctx, key, o) {
			if err == nil {
				_, err = c.addOthers(ctx, page.lines, false)
			}
			if err != nil {
				yield(nil, err)
				return
			}
			for _, line := range page.lines {
				if !yield(line, nil) {
					return
				}
			}
		}
	}
}

// A statementPage has consecutive lines, newest first, which lack their other entries.
type statementPage struct {
	lines     []*StatementLine
	preceding *StatementLine // the version before the oldest line, or nil
}

// statementPages yields at least one page or an error.
func (c *Client) statementPages(ctx context.Context, key string, o StatementOptions) iter.Seq2[statementPage, error] {
	return func(yield func(statementPage, error) bool) {
		var lines []*StatementLine // The last one waits for the preceding balance.
		var count uint64
		for e, err := range c.statementVersions(ctx, key, o) {
			if err != nil {
				yield(statementPage{}, err)
				return
			}
			line := &StatementLine{Seq: e.Seq, Time: e.Time, Balance: balanceOfEntry(e), Entry: e}
			if len(lines) > 0 {
				lines[len(lines)-1].setAmount(line.Balance)
			}

			isAfterEnd := e.Time.Before(o.From) || (o.Limit > 0 && count == o.Limit)
			if isAfterEnd || len(lines) == statementPageLines {
				if !yield(statementPage{lines, line}, nil) || isAfterEnd {
					return
				}
				lines = nil
			}
			lines = append(lines, line)
			count++
		}
		if len(lines) > 0 {
			lines[len(lines)-1].setAmount(new(big.Int))
		}
		yield(statementPage{lines: lines}, nil)
	}
}

// shortStatementPages is like statementPages without o.Limit, for a caller that may stop after any page. It
// reads no further than the page that it yields.
func (c *Client) shortStatementPages(ctx context.Context, key string, o StatementOptions) iter.Seq2[statementPage, error] {
	return func(yield func(statementPage, error) bool) {
		next := StatementOptions{Before: o.Before, Limit: statementPageLines, From: o.From, To: o.To}
		for {
			var page statementPage
			var err error
			for page, err = range c.statementPages(ctx, key, next) {
				break
			}
			if !yield(page, err) || page.preceding == nil || page.preceding.Time.Before(o.From) {
				return
			}
			next.Before, next.To = new(page.preceding.Seq+1), time.Time{}
		}
	}
}

// statementVersions lists the versions from the first line of a statement on.
func (c *Client) statementVersions(ctx context.Context, key string, o StatementOptions) iter.Seq2[*Entry, error] {
	if err := checkPeriod(o.From, o.To); err != nil {
		return failedList(rejectedFilter(err))
	}

	list := HistoryOptions{Before: o.Before, Values: true}
	if o.Limit > 0 {
		list.Limit = o.Limit + 1
	}
	if !c.verifiesReads() {
		list.Filter = &Filter{To: o.To}
		return c.listCompleteHistory(ctx, key, list)
	}
	if last := seqBefore(o.Before); last != nil {
		if err := c.requireReached(ctx, *last, Consistency{}); err != nil {
			return failedList(err)
		}
	}
	if !o.To.IsZero() { // A filter would take more requests, and could settle for inclusion.
		s, err := c.versions.proveSelected(ctx, c.direct(), key, AsOfTime(o.To.Add(-time.Nanosecond)), Consistency{})
		if err != nil {
			return failedList(err)
		}
		var end uint64
		if s.record != nil {
			end = s.record.Seq + 1
		}
		list.Before = new(min(end, *cmp.Or(o.Before, &end)))
	}
	return c.listCompleteHistory(ctx, key, list)
}

// listCompleteHistory lists the versions of a key. A verifying client never settles for their inclusion.
func (c *Client) listCompleteHistory(ctx context.Context, key string, o HistoryOptions) iter.Seq2[*Entry, error] {
	if !c.verifiesReads() {
		return c.direct().listHistory(ctx, key, o)
	}
	return listOf(func(yield func(*Entry) bool) error {
		return c.versions.completeHistory(ctx, c.direct(), key, o, yield)
	})
}

func (l *StatementLine) setAmount(preceding *big.Int) {
	if l.Balance != nil && preceding != nil {
		l.Amount = new(big.Int).Sub(l.Balance, preceding)
	}
}

// balanceOfEntry returns the balance that a put or delete leaves, or nil if it is not an integer.
func balanceOfEntry(e *Entry) *big.Int {
	if e.Op == OpDelete {
		return new(big.Int)
	}
	if n, err := integer.ParseValue(e.Value); err == nil {
		return n.Big()
	}
	return nil
}
