package books

import (
	"context"
	"errors"
	"iter"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// A View selects the lines of a statement.
type View int

const (
	EveryEntry View = iota // each change of the available amount
	Posted                 // each change of the posted amount, and the open holds
)

// A Line is one change of an account.
type Line struct {
	Seq             uint64
	Time            time.Time
	Amount, Balance *big.Int // available or posted, as the view is; nil if a value is not an integer
	Transfer        string   // the key of the transfer's record, if there is one
	Writer          string

	// These are only for EveryEntry.
	Held   *big.Int // after the line's transfer; nil unless the statement has holds
	Hold   string   // the action, if the transfer is a step of a hold
	Payees []string // of a capture, on its payer's line

	// These are only for Posted. See client.PostedLine.
	HoldKey         string
	Accounts        []string
	Data            []byte
	DataUnavailable bool
}

// A Statement is a period of one account. The caller must close it.
type Statement struct {
	Opening, Closing *big.Int // the available amounts; nil if the value is not an integer
	// HasHolds indicates that the account has had a hold by the end of the period. The held amounts are nil otherwise.
	HasHolds                 bool
	OpeningHeld, ClosingHeld *big.Int
	// Pending has the holds that are open at the end of the period, newest first, in the view Posted. If they
	// cannot be listed, PendingErr is the reason.
	Pending    []client.OpenHold
	PendingErr error
	IsSigned   bool // see client.Proven.Signed
	End

	account string
	view    View
	// openedAt is the time of the oldest version that gives an opening amount. It is zero if the account has
	// no version before the period.
	openedAt      time.Time
	holdsInPeriod bool        // money was held at some point of the period
	hasLaterLines bool        // the account has a version after the period
	lines         spool[Line] // newest first, as the client lists them
}

// ReadStatement reads a whole statement. It fails with client.CodeKeyNotFound if the account has never existed.
func ReadStatement(ctx context.Context, c *client.Client, account string, p Period, view View) (*Statement, error) {
	s := &Statement{account: account, view: view}
	end, err := readPeriod(ctx, c, p, func(end periodEnd) error { return s.read(ctx, c, p.From, end.size) })
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	s.End = end.describe(s.hasLaterLines)
	return s, nil
}

// read replaces s with the statement from a time on, among the ledger's first size entries.
func (s *Statement) read(ctx context.Context, c *client.Client, from time.Time, size uint64) error {
	if err := s.lines.close(); err != nil {
		return err
	}
	*s = Statement{account: s.account, view: s.view, Opening: new(big.Int)}

	for e, err := range c.History(ctx, s.account, client.HistoryOptions{Limit: 1}) {
		if err != nil {
			return err
		}
		s.IsSigned = e.Proven.Signed
		s.hasLaterLines = e.Seq >= size
	}
	if !from.IsZero() {
		for line, err := range c.Statement(ctx, s.account, client.StatementOptions{Before: &size, To: from, Limit: 1}) {
			if err != nil {
				return err
			}
			s.Opening, s.openedAt = line.Balance, line.Time
		}
	}

	held, stop, err := readHeldVersions(ctx, c, s.account, size)
	if err != nil {
		return err
	}
	defer stop()
	s.HasHolds = held.current != nil
	if s.HasHolds {
		s.ClosingHeld = held.amount()
	}

	s.Closing = s.Opening
	o := client.StatementOptions{Before: &size, From: from}
	if s.view == Posted {
		err = s.readPosted(ctx, c, o)
	} else {
		err = s.readEveryEntry(ctx, c, o, held)
	}
	if err != nil || !s.HasHolds {
		return err
	}
	return s.readOpeningHeld(held, from)
}

func (s *Statement) readPosted(ctx context.Context, c *client.Client, o client.StatementOptions) error {
	for line, err := range c.Statement(ctx, s.account, client.StatementOptions{Before: o.Before, From: o.From, Limit: 1}) {
		if err != nil {
			return err
		}
		s.Closing = line.Balance
	}

	for l, err := range c.PostedStatement(ctx, s.account, o) {
		if err != nil {
			return err
		}
		own := Line{Seq: l.Seq, Time: l.Time, Amount: l.Amount, Balance: l.Balance, Transfer: l.TransferKey, Writer: l.Writer,
			HoldKey: l.HoldKey, Accounts: l.Accounts, Data: l.Data, DataUnavailable: l.DataUnavailable}
		if err := s.lines.add(own); err != nil {
			return err
		}
	}

	if s.ClosingHeld == nil || s.ClosingHeld.Sign() == 0 {
		return nil
	}
	var err error
	s.Pending, err = c.OpenHolds(ctx, s.account, client.OpenHoldsOptions{Before: o.Before})
	if errors.Is(err, client.ErrHoldsUnreadable) {
		s.PendingErr, err = err, nil // The amounts, and the sum of the holds, need no record.
	}
	return err
}

func (s *Statement) readEveryEntry(ctx context.Context, c *client.Client, o client.StatementOptions, held *heldVersions) error {
	isNewest := true
	for line, err := range c.Statement(ctx, s.account, o) {
		if err != nil {
			return err
		}
		if isNewest {
			s.Closing, isNewest = line.Balance, false
		}

		own := Line{Seq: line.Seq, Time: line.Time, Amount: line.Amount, Balance: line.Balance, Transfer: line.TransferKey,
			Writer: line.Entry.Principal}
		if s.HasHolds {
			// A reservation or an increase adds to the held amount just after the account, and the other steps just before it.
			if err := held.skipWhile(func(e *client.Entry) bool { return e.Seq > line.Seq+1 }); err != nil {
				return err
			}
			own.Held = held.amount()
		}
		if err := s.describeHold(ctx, c, &own, line); err != nil {
			return err
		}
		if err := s.lines.add(own); err != nil {
			return err
		}
	}
	return nil
}

func (s *Statement) readOpeningHeld(held *heldVersions, from time.Time) error {
	if err := held.skipWhile(func(e *client.Entry) bool { return !e.Time.Before(from) }); err != nil {
		return err
	}

	// The last hold may be years old, so evidence goes back to it only while it is open.
	s.OpeningHeld = held.amount()
	opensWithHold := s.OpeningHeld.Sign() != 0
	if opensWithHold && held.current.Time.Before(s.openedAt) {
		s.openedAt = held.current.Time
	}
	s.holdsInPeriod = opensWithHold || held.current != held.newest
	return nil
}

// describeHold states what a line does for a hold.
func (s *Statement) describeHold(ctx context.Context, c *client.Client, own *Line, line *client.StatementLine) error {
	seq, record, err := s.findHoldRecord(ctx, c, line)
	if record == nil {
		return err
	}

	own.Hold = record.Hold.Action
	isPayerOfCapture := record.IsCapture() && line.Seq == record.FirstAddSeq(seq)+1
	if isPayerOfCapture { // A payee does not learn who else was paid.
		for _, payment := range record.Payments() {
			own.Payees = append(own.Payees, payment.Key)
		}
	}
	return nil
}

// findHoldRecord returns the record of a line's transfer and its seq, if that is a step of a hold.
func (s *Statement) findHoldRecord(ctx context.Context, c *client.Client, line *client.StatementLine) (uint64, *transfer.Record, error) {
	if line.TransferKey == "" {
		return 0, nil, nil
	}

	isRecord := func(e *client.Entry) bool { return e.Key == line.TransferKey && e.Seq < line.Seq && e.HasValue }
	if i := slices.IndexFunc(line.Others, isRecord); i >= 0 {
		e := line.Others[i]
		return e.Seq, accounts.ParseHoldRecord(e.ContentType, e.Value), nil
	}

	// The record or its batch is large. Reading every such record would slow down the statement of a payout.
	mayBeCapture := strings.HasSuffix(line.TransferKey, transfer.CloseSuffix) || strings.Contains(line.TransferKey, transfer.StepInfix)
	if !mayBeCapture && !s.HasHolds {
		return 0, nil, nil
	}
	v, err := c.Get(ctx, line.TransferKey, client.GetOptions{Version: client.AsOfSeq(line.Seq)})
	if err != nil {
		return 0, nil, err
	}
	return v.Seq, accounts.ParseHoldRecord(v.ContentType, v.Data), nil
}

// heldVersions walks through the versions of the key that sums an account's holds, newest first.
type heldVersions struct {
	next    func() (*client.Entry, error, bool)
	newest  *client.Entry
	current *client.Entry // nil before the first version
}

// readHeldVersions starts at the newest version among the ledger's first size entries. The caller must call stop.
func readHeldVersions(ctx context.Context, c *client.Client, account string, size uint64) (_ *heldVersions, stop func(), _ error) {
	key := account + transfer.HeldSuffix
	if len(key) > transfer.MaxKeyBytes {
		return new(heldVersions), func() {}, nil
	}

	next, stop := iter.Pull2(c.History(ctx, key, client.HistoryOptions{Before: &size, Values: true}))
	current, err, _ := next()
	if err != nil && !client.IsCode(err, client.CodeKeyNotFound) {
		stop()
		return nil, nil, err
	}
	return &heldVersions{next: next, newest: current, current: current}, stop, nil
}

func (h *heldVersions) skipWhile(isLater func(*client.Entry) bool) (err error) {
	for err == nil && h.current != nil && isLater(h.current) {
		h.current, err, _ = h.next()
	}
	return err
}

// amount returns the held amount that the current version leaves.
func (h *heldVersions) amount() *big.Int {
	if h.current == nil {
		return new(big.Int)
	}
	amount, _ := toJournalEntry(h.current).Balance()
	return amount
}

// Evidence selects the versions that prove the opening amounts, and every change up to the time to. The
// range of keys can have others, which IsOwnKey rejects.
func (s *Statement) Evidence(to time.Time) client.EvidenceOptions {
	last := s.account
	if s.holdsInPeriod {
		last += transfer.HeldSuffix
	}
	return client.EvidenceOptions{Start: s.account, End: last + "\x00", History: true, FromTime: s.openedAt, ToTime: to}
}

// SplitEvidence selects the same versions as o, a result of Evidence, but no key between the account and its held amount.
func (s *Statement) SplitEvidence(o client.EvidenceOptions) (account, held client.EvidenceOptions) {
	account, held = o, o
	account.End, held.Start = s.account+"\x00", s.account+transfer.HeldSuffix
	return account, held
}

// IsOwnKey reports whether key is the account, or sums its holds.
func (s *Statement) IsOwnKey(key string) bool {
	return key == s.account || key == s.account+transfer.HeldSuffix
}

// VisitLines calls visit for each line, oldest first, and stops at the first error.
func (s *Statement) VisitLines(visit func(Line) error) error { return s.lines.visitBackward(visit) }

// Close deletes the temporary file that holds the lines of a long statement.
func (s *Statement) Close() error { return s.lines.close() }
