package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"time"

	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// ErrHoldsUnreadable indicates that [Client.OpenHolds] lacks the record of a change of the held amount.
var ErrHoldsUnreadable = errors.New("the open holds cannot be listed")

// OpenHoldsOptions configures [Client.OpenHolds].
type OpenHoldsOptions struct {
	Before *uint64 // if set, list the holds that were open before this seq
}

// An OpenHold is a hold that has money left.
type OpenHold struct {
	Key    string
	Amount *big.Int // what is left after its increases and partial captures
	// Seq and Time are those of the reservation's record.
	Seq      uint64
	Time     time.Time
	Deadline time.Time
	// Data and DataUnavailable describe the reservation, as in [PostedLine].
	Data            json.RawMessage
	DataUnavailable bool

	Proven Proven // of the versions of the held amount
}

// OpenHolds returns the open holds of an account, newest first. An account that does not exist has none. It fails
// with ErrHoldsUnreadable if the access key may not read their records, or if the server is an archive reader.
//
// With Options.Verifiers, the client proves that the holds sum to the held amount. It takes two requests for 100
// steps of holds, back to the oldest open one.
func (c *Client) OpenHolds(ctx context.Context, key string, o OpenHoldsOptions) ([]OpenHold, error) {
	heldKey := key + transfer.HeldSuffix
	if len(key) <= transfer.MaxKeyBytes && len(heldKey) > transfer.MaxKeyBytes {
		return nil, nil
	}

	search := holdSearch{left: make(map[string]*big.Int), isClosed: make(map[string]bool)}
	for page, err := range c.shortStatementPages(ctx, heldKey, StatementOptions{Before: o.Before}) {
		hasNoVersion := search.missing == nil && (IsCode(err, CodeKeyNotFound) || (err == nil && len(page.lines) == 0))
		if hasNoVersion && !isVerdict(err) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		if err := search.addPage(ctx, c, page.lines); err != nil {
			return nil, err
		}
		if search.missing.Sign() == 0 {
			return search.found, nil
		}
	}
	return nil, fmt.Errorf("%w: their records do not sum to the held amount; run scribe books", ErrHoldsUnreadable)
}

// A holdSearch follows the changes of a held amount, newest first.
type holdSearch struct {
	missing  *big.Int            // the held amount that found does not explain; nil before the first line
	left     map[string]*big.Int // the sum of the steps so far, by the key of their hold
	isClosed map[string]bool
	found    []OpenHold
}

// addPage stops as soon as nothing is missing.
func (s *holdSearch) addPage(ctx context.Context, c *Client, lines []*StatementLine) error {
	if s.missing == nil {
		if lines[0].Balance == nil {
			return fmt.Errorf("%w: the held amount is not an integer", ErrHoldsUnreadable)
		}
		s.missing = new(big.Int).Set(lines[0].Balance)
	}
	if s.missing.Sign() == 0 {
		return nil
	}

	transfers, err := c.addOthers(ctx, lines, false)
	if err != nil {
		return err
	}
	for _, line := range lines {
		record := transfers.byLine[line.Seq]
		if record == nil || record.Hold == nil {
			return fmt.Errorf("%w: the record of entry %d cannot be read; ask a node, with an access key that may read the book's records",
				ErrHoldsUnreadable, line.Seq)
		}
		s.addStep(line, record, transfers)
		if s.missing.Sign() == 0 {
			break
		}
	}
	return nil
}

func (s *holdSearch) addStep(line *StatementLine, record *storedRecord, transfers *pageTransfers) {
	key := record.HoldKey(record.entry.Key)
	amount := new(big.Int).Set(line.Amount)
	if later := s.left[key]; later != nil {
		amount.Add(amount, later)
	}
	if !record.IsReservation() {
		s.left[key], s.isClosed[key] = amount, s.isClosed[key] || record.IsClosing()
		return
	}

	isOpen := !s.isClosed[key] && amount.Sign() > 0
	delete(s.left, key)
	delete(s.isClosed, key)
	if !isOpen {
		return
	}
	hold := OpenHold{Key: key, Amount: amount, Seq: record.entry.Seq, Time: record.entry.Time, Proven: line.Entry.Proven}
	hold.Deadline = hold.Time.Add(time.Duration(record.TimeoutSeconds()) * time.Second)
	hold.Data, hold.DataUnavailable = transfers.dataOf(record)
	s.found = append(s.found, hold)
	s.missing.Sub(s.missing, amount)
}
