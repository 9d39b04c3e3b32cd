package books

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"math"
	"math/big"
	"os"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// chunkLines is the number of a statement's lines that stay in memory.
const chunkLines = 10_000

// A Line is one change of an account.
type Line struct {
	Seq             uint64
	Time            time.Time
	Amount, Balance *big.Int // nil if a value is not an integer
	Transfer        string   // the key of the transfer's record, if there is one
	Writer          string
}

// A Statement is a period of one account. The client lists the lines newest first, so all but the
// oldest wait in a temporary file until Close.
type Statement struct {
	Opening, Closing *big.Int // nil if the value is not an integer
	IsSigned         bool     // see client.Proven.Signed

	oldest  []Line   // newest first
	file    *os.File // nil until there are more than chunkLines
	offsets []int64  // of the chunks in file, newest first
}

// ReadStatement reads a whole statement. It fails with client.CodeKeyNotFound if the account has never existed.
func ReadStatement(ctx context.Context, c *client.Client, account string, p Period) (*Statement, error) {
	s := &Statement{Opening: new(big.Int)}
	for e, err := range c.History(ctx, account, client.HistoryOptions{Limit: 1}) {
		if err != nil {
			return nil, err
		}
		s.IsSigned = e.Proven.Signed
	}
	if !p.From.IsZero() {
		for line, err := range c.Statement(ctx, account, client.StatementOptions{To: p.From, Limit: 1}) {
			if err != nil {
				return nil, err
			}
			s.Opening = line.Balance
		}
	}
	s.Closing = s.Opening
	for line, err := range c.Statement(ctx, account, client.StatementOptions{From: p.From, To: p.To}) {
		if err != nil {
			return nil, errors.Join(err, s.Close())
		}
		if err := s.addOlder(Line{line.Seq, line.Time, line.Amount, line.Balance, line.TransferKey, line.Entry.Principal}); err != nil {
			return nil, errors.Join(fmt.Errorf("store the lines in a temporary file: %w", err), s.Close())
		}
	}
	return s, nil
}

func (s *Statement) addOlder(line Line) error {
	switch len(s.oldest) {
	case 0:
		s.Closing = line.Balance
	case chunkLines:
		if err := s.spill(); err != nil {
			return err
		}
	}
	s.oldest = append(s.oldest, line)
	return nil
}

// spill moves the lines from memory to the file.
func (s *Statement) spill() (err error) {
	if s.file == nil {
		s.file, err = os.CreateTemp("", "scribe-statement-")
		if err != nil {
			return err
		}
		_ = os.Remove(s.file.Name()) // so that a kill leaves nothing; on Windows, Close removes it
	}
	offset, err := s.file.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	if err := gob.NewEncoder(s.file).Encode(s.oldest); err != nil {
		return err
	}
	s.offsets = append(s.offsets, offset)
	s.oldest = s.oldest[:0]
	return nil
}

// VisitLines calls visit for each line, oldest first, and stops at the first error.
func (s *Statement) VisitLines(visit func(Line) error) error {
	if err := visitBackward(s.oldest, visit); err != nil {
		return err
	}
	for _, offset := range slices.Backward(s.offsets) {
		var chunk []Line
		if err := gob.NewDecoder(io.NewSectionReader(s.file, offset, math.MaxInt64-offset)).Decode(&chunk); err != nil {
			return fmt.Errorf("read the lines from a temporary file: %w", err)
		}
		if err := visitBackward(chunk, visit); err != nil {
			return err
		}
	}
	return nil
}

func visitBackward(lines []Line, visit func(Line) error) error {
	for _, line := range slices.Backward(lines) {
		if err := visit(line); err != nil {
			return err
		}
	}
	return nil
}

// Close deletes the temporary file.
func (s *Statement) Close() error {
	if s.file == nil {
		return nil
	}
	defer os.Remove(s.file.Name())
	return s.file.Close()
}
