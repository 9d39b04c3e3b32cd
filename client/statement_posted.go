package client

import (
	"context"
	"encoding/json"
	"iter"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// A PostedLine is what one transfer, or one other write, has posted to an account. The posted balance is the
// available amount plus the held one.
type PostedLine struct {
	// Seq, Time and Writer are those of the line's oldest entry.
	Seq    uint64
	Time   time.Time
	Writer string

	Amount  *big.Int // never 0; nil if a value is not an integer
	Balance *big.Int // the posted balance after the line; nil if a value is not an integer

	// TransferKey is as in [StatementLine]. Without it, the line has no hold, accounts or data.
	TransferKey string
	HoldKey     string   // of a capture
	Accounts    []string // the other side of the transfer, so a payee does not see the other payees
	// Data is that of the transfer, or nil. A capture without data and without a subject has that of its reservation.
	Data json.RawMessage
	// DataUnavailable indicates that the transfer may have data that the client has not received, because it is
	// erased, withheld, forbidden or too large, or because its store is down.
	DataUnavailable bool

	Proven Proven // of the account's versions
}

// PostedStatement iterates over the changes of the posted balance of an account, newest first. A capture is one
// line, and a reservation, an increase or a void is none. o.Limit counts these lines. Its errors and its
// guarantees are those of [Client.Statement].
//
// It takes three requests for 100 versions of the account. The amounts need no access to the records. See
// https://github.com/scribe-ledger/scribe/blob/main/docs/reference/format/statement.md.
func (c *Client) PostedStatement(ctx context.Context, key string, o StatementOptions) iter.Seq2[*PostedLine, error] {
	return func(yield func(*PostedLine, error) bool) {
		b := postedBuilder{client: c, heldKey: key + transfer.HeldSuffix}
		b.isNeverHeld = len(b.heldKey) > transfer.MaxKeyBytes

		var count uint64
		for page, err := range c.shortStatementPages(ctx, key, o) {
			var lines []*PostedLine
			if err == nil {
				lines, err = b.addPage(ctx, page)
			}
			if err != nil {
				yield(nil, err)
				return
			}
			for _, line := range lines {
				count++
				if !yield(line, nil) || count == o.Limit {
					return
				}
			}
		}
	}
}

// A postedBuilder turns the versions of an account, newest first, into posted lines.
type postedBuilder struct {
	client      *Client
	heldKey     string
	isNeverHeld bool // heldKey has no version that the remaining pages could need

	open   *PostedLine   // the line that older versions may still belong to, or nil
	record *storedRecord // of open, or nil
}

// addPage returns the lines that end in a page.
func (b *postedBuilder) addPage(ctx context.Context, page statementPage) (lines []*PostedLine, _ error) {
	if len(page.lines) == 0 {
		return nil, nil
	}
	transfers, err := b.client.addOthers(ctx, page.lines, true)
	if err != nil {
		return nil, err
	}
	versions := page.lines
	if page.preceding != nil {
		versions = append(slices.Clip(versions), page.preceding)
	}
	balances, err := b.readPostedBalances(ctx, versions, transfers)
	if err != nil {
		return nil, err
	}
	balances = append(balances, new(big.Int)) // before the account's first version

	for i, version := range page.lines {
		record := transfers.byLine[version.Seq]
		continuesLine := b.record != nil && record != nil && record.entry.Seq == b.record.entry.Seq
		if !continuesLine {
			lines = b.finishLine(lines)
			b.openLine(version, balances[i], record, transfers)
		}
		b.open.extendTo(version, balances[i+1])

		// The line is complete without the next page if the next version precedes its record.
		mayContinue := record != nil && i+1 < len(versions) && versions[i+1].Seq > record.entry.Seq
		if !mayContinue {
			lines = b.finishLine(lines)
		}
	}
	return lines, nil
}

// openLine starts a line at its newest version. record may be nil.
func (b *postedBuilder) openLine(version *StatementLine, balance *big.Int, record *storedRecord, transfers *pageTransfers) {
	b.open = &PostedLine{Balance: balance, TransferKey: version.TransferKey, Proven: version.Entry.Proven}
	b.record = record
	if record == nil {
		return
	}
	if record.IsCapture() {
		b.open.HoldKey = record.HoldKey(version.TransferKey)
	}
	b.open.Data, b.open.DataUnavailable = transfers.descriptionOf(record)
}

// extendTo makes a version the oldest of the line. preceding is the posted balance before it.
func (l *PostedLine) extendTo(version *StatementLine, preceding *big.Int) {
	l.Seq, l.Time, l.Writer = version.Seq, version.Time, version.Entry.Principal
	l.Amount = nil
	if l.Balance != nil && preceding != nil {
		l.Amount = new(big.Int).Sub(l.Balance, preceding)
	}
}

// finishLine appends the open line, if there is one and it has posted anything.
func (b *postedBuilder) finishLine(lines []*PostedLine) []*PostedLine {
	line, record := b.open, b.record
	b.open, b.record = nil, nil
	if line == nil || (line.Amount != nil && line.Amount.Sign() == 0) {
		return lines
	}
	if record != nil && line.Amount != nil {
		line.Accounts = accountsWithSign(record.Adds, -line.Amount.Sign())
	}
	return append(lines, line)
}

// accountsWithSign returns the accounts whose posted balance the adds move in a direction.
func accountsWithSign(adds []transfer.Add, sign int) (accounts []string) {
	sums := make(map[string]*big.Int)
	for i := range adds {
		account := strings.TrimSuffix(adds[i].Key, transfer.HeldSuffix)
		if sums[account] == nil {
			sums[account] = new(big.Int)
			accounts = append(accounts, account)
		}
		sums[account].Add(sums[account], adds[i].Change())
	}
	return slices.DeleteFunc(accounts, func(account string) bool { return sums[account].Sign() != sign })
}

// readPostedBalances returns the posted balance after each of some versions, which is nil if a value is not an integer.
//
// A reservation adds to the held amount just after the account, and a capture just before it. The balance after
// a version therefore includes the held amount up to the next seq, whatever the server claims about batches.
func (b *postedBuilder) readPostedBalances(ctx context.Context, versions []*StatementLine, transfers *pageTransfers) ([]*big.Int, error) {
	held, err := b.readHeldVersions(ctx, versions, transfers)
	if err != nil {
		return nil, err
	}

	balances := make([]*big.Int, len(versions))
	for i, version := range versions {
		for len(held) > 0 && held[0].Seq > version.Seq+1 {
			held = held[1:]
		}
		amount := new(big.Int)
		if len(held) > 0 {
			amount = balanceOfEntry(held[0])
		}
		if amount != nil && version.Balance != nil {
			balances[i] = amount.Add(amount, version.Balance)
		}
	}
	return balances, nil
}

// readHeldVersions returns the versions of the held amount that some versions of the account need, newest first.
func (b *postedBuilder) readHeldVersions(ctx context.Context, versions []*StatementLine, transfers *pageTransfers) (held []*Entry, _ error) {
	if b.isNeverHeld {
		return nil, nil
	}

	// Older versions may be in the archive, so the request is for as few as can be needed.
	o := HistoryOptions{Before: new(versions[0].Seq + 2), PageSize: 1, Values: true, acceptsUnwritten: true}
	for _, version := range versions[:len(versions)-1] {
		if record := transfers.byLine[version.Seq]; record == nil || record.Hold != nil {
			o.PageSize++
		}
	}
	for e, err := range b.client.listCompleteHistory(ctx, b.heldKey, o) {
		if IsCode(err, CodeKeyNotFound) && !b.client.verifiesReads() {
			break
		} else if err != nil {
			return nil, err
		}
		held = append(held, e)
		if e.Seq <= versions[len(versions)-1].Seq+1 {
			break
		}
	}
	b.isNeverHeld = len(held) == 0
	return held, nil
}
