package books

import (
	"context"
	"errors"
	"math/big"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// A Line is one change of an account.
type Line struct {
	Seq             uint64
	Time            time.Time
	Amount, Balance *big.Int // nil if a value is not an integer
	Transfer        string   // the key of the transfer's record, if there is one
	Writer          string
}

// A Statement is a period of one account. The caller must close it.
type Statement struct {
	Opening, Closing *big.Int // nil if the value is not an integer
	IsSigned         bool     // see client.Proven.Signed
	End

	hasLaterLines bool        // the account has a version after the period
	lines         spool[Line] // newest first, as the client lists them
}

// ReadStatement reads a whole statement. It fails with client.CodeKeyNotFound if the account has never existed.
func ReadStatement(ctx context.Context, c *client.Client, account string, p Period) (*Statement, error) {
	s := new(Statement)
	end, err := readPeriod(ctx, c, p, func(end periodEnd) error { return s.read(ctx, c, account, p.From, end.size) })
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	s.End = end.describe(s.hasLaterLines)
	return s, nil
}

// read replaces s with the statement from a time on, among the ledger's first size entries.
func (s *Statement) read(ctx context.Context, c *client.Client, account string, from time.Time, size uint64) error {
	if err := s.lines.close(); err != nil {
		return err
	}
	for e, err := range c.History(ctx, account, client.HistoryOptions{Limit: 1}) {
		if err != nil {
			return err
		}
		s.IsSigned = e.Proven.Signed
		s.hasLaterLines = e.Seq >= size
	}
	s.Opening = new(big.Int)
	if !from.IsZero() {
		for line, err := range c.Statement(ctx, account, client.StatementOptions{Before: &size, To: from, Limit: 1}) {
			if err != nil {
				return err
			}
			s.Opening = line.Balance
		}
	}
	s.Closing = s.Opening
	isNewest := true
	for line, err := range c.Statement(ctx, account, client.StatementOptions{Before: &size, From: from}) {
		if err != nil {
			return err
		}
		if isNewest {
			s.Closing, isNewest = line.Balance, false
		}
		if err := s.lines.add(Line{line.Seq, line.Time, line.Amount, line.Balance, line.TransferKey, line.Entry.Principal}); err != nil {
			return err
		}
	}
	return nil
}

// VisitLines calls visit for each line, oldest first, and stops at the first error.
func (s *Statement) VisitLines(visit func(Line) error) error { return s.lines.visitBackward(visit) }

// Close deletes the temporary file that holds the lines of a long statement.
func (s *Statement) Close() error { return s.lines.close() }
