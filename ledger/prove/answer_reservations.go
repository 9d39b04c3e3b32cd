package prove

import (
	"strings"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/sstable"
)

// A capture without data is described by the data of its reservation, whose seq a client does not know.
// The node therefore looks it up. See docs/reference/format/statement.md.

// noteCapture remembers the hold of an included entry that may be a capture without data.
func (b *answerProver) noteCapture(e *ledger.Entry) {
	if !b.Reservations || !b.Values || e.ContentType != integer.TransferContentType {
		return
	}
	hold := holdKeyOf(string(e.Key))
	if hold == string(e.Key) || !b.Scope.HasKey([]byte(hold)) {
		return
	}

	// A large record has not been read, so only the client can tell whether it needs the reservation.
	if uint64(len(e.Value)) == e.ValueSize {
		r, err := transfer.Parse(e.Value)
		if err != nil || !r.IsCapture() || r.Data != nil || r.HasSubject {
			return
		}
	}
	b.holds = append(b.holds, stateproof.KeyAt{Key: hold, Before: e.Seq})
}

// holdKeyOf is like transfer.Record.HoldKey, for a record that has not been read.
func holdKeyOf(key string) string {
	if hold, _, isStep := strings.CutLast(key, transfer.StepInfix); isStep && !strings.HasSuffix(key, transfer.CloseSuffix) {
		return hold
	}
	return strings.TrimSuffix(key, transfer.CloseSuffix)
}

// readReservations adds the reservations of the noted captures, and the entries of their data. They follow
// the included entries, which therefore come first within the limit of values.
func (b *answerProver) readReservations() error {
	found, err := b.lookUpReservations()
	if err != nil {
		return err
	}

	isAdded := make(map[uint64]bool) // A hold can have many captures.
	for _, e := range found {
		if e == nil || isAdded[e.Seq] || e.ContentType != integer.TransferContentType || b.isAvoided(e.Seq) {
			continue
		}
		isAdded[e.Seq] = true
		if err := b.includeReservation(e); err != nil {
			return err
		}
	}
	return nil
}

// lookUpReservations returns the version of each noted hold, or nil.
func (b *answerProver) lookUpReservations() ([]*ledger.Entry, error) {
	if !b.AvoidsColdReservations {
		return b.lookUpKeys(b.holds)
	}

	var found []*ledger.Entry
	for _, hold := range b.holds {
		e, err := b.lookUpKey(hold, true)
		if err != nil && err != sstable.ErrNotCached {
			return nil, err
		}
		found = append(found, e)
	}
	return found, nil
}

func (b *answerProver) includeReservation(e *ledger.Entry) error {
	if err := b.include(e); err != nil {
		return err
	}
	if r, err := transfer.Parse(e.Value); err != nil || !r.HasSubject || b.isAvoided(e.Seq+1) {
		return nil
	}

	data, err := b.view.EntryAt(e.Seq + 1)
	if err != nil || data == nil || string(data.Key) != string(e.Key)+transfer.DataSuffix {
		return err
	}
	return b.include(data)
}

// isAvoided reports whether the proof of a reservation's entry would need the object store, and must not.
func (b *answerProver) isAvoided(seq uint64) bool {
	if !b.AvoidsColdReservations {
		return false
	}
	i, isSealed := b.view.FindSegment(seq)
	return isSealed && b.view.IsCold(i)
}
