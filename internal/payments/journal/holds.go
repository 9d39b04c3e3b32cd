package journal

import (
	"math/big"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// An expectedTally is the entry that must follow the adds of an increase or a partial capture.
type expectedTally struct {
	record  *Entry
	seq     uint64
	key     string
	balance *big.Int
}

// findHold returns the state of the hold that the record in e continues, or nil.
func (c *RuleCheck) findHold(e *Entry, r *transfer.Record) (*accounts.Hold, error) {
	if !accounts.FollowsReservation(r) {
		return nil, nil
	}

	// Only a step needs to know whether the tally's key has a foreign value, which no replayed record shows.
	key := r.HoldKey(e.Key)
	if hold := c.holds[key]; hold != nil && r.IsClosing() {
		return hold, nil
	}

	find := accounts.Finder(func(key string) (*accounts.Version, error) {
		previous, err := c.history.Previous(key, e.Seq)
		if previous == nil || previous.IsDelete {
			return nil, err
		}
		return &accounts.Version{Seq: previous.Seq, ContentType: previous.ContentType, Value: previous.Value}, nil
	})
	return find.ReadHold(key)
}

// updateHold keeps the state that the record in e leaves. hold is the result of findHold.
func (c *RuleCheck) updateHold(e *Entry, r *transfer.Record, hold *accounts.Hold) {
	key := r.HoldKey(e.Key)
	switch {
	case r.OpensHold():
		c.holds[key] = accounts.NewHold(e.Seq, r)
	case r.IsClosing():
		delete(c.holds, key)
	case hold != nil && r.Outcome == transfer.Applied:
		hold.Apply(r)
		c.holds[key] = hold
		c.tally = &expectedTally{record: e, seq: r.FirstAddSeq(e.Seq) + uint64(len(r.Adds)), key: key + transfer.TallySuffix, balance: hold.Tally}
	}
}

// checkTally checks the first entry at or after the place of the expected tally, and reports whether it is that tally.
func (c *RuleCheck) checkTally(e *Entry) (isTally bool) {
	c.journal.CloseTransfer()
	want := c.tally
	isTally = e.Seq == want.seq && e.Key == want.key

	balance, isInteger := e.Balance()
	if !isTally || !isInteger || !integer.IsBalance(e.ContentType) || balance.Cmp(want.balance) != 0 {
		c.reportMissingTally()
	}
	c.tally = nil
	return isTally
}

func (c *RuleCheck) reportMissingTally() {
	want := c.tally
	c.tally = nil
	c.breach(want.record, accounts.Violate(accounts.RuleHold, want.record.Key, "its adds are not followed by the tally %v under %q",
		want.balance, want.key))
}
