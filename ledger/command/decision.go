package command

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/storage/index"
)

// A Decision makes a write a transfer: a record, possibly its data, and then only adds.
type Decision struct {
	// MayDecline turns the failure of an add into a declined record.
	MayDecline bool
	// Undecided has the indexes of the adds whose failure remains an error, in ascending order.
	Undecided []int
	// Follows makes the write stale if the previous transfer in the log got no outcome. That transfer may
	// be repeated, so the node must plan this one again, with its accounts among the undecided ones.
	Follows bool
	// Assumed has keys that the node has read to build the record, and that the write does not change. The write
	// is stale if one of them has a version at or after the seq AssumedSince.
	Assumed      [][]byte
	AssumedSince uint64
}

// maxAssumed is the number of keys that describe the state of a hold.
const maxAssumed = 2

// Declines reports whether the failure of the add in op i declines the transfer. x may be nil.
func (x *Decision) Declines(i int) bool {
	return x != nil && x.MayDecline && !slices.Contains(x.Undecided, i)
}

// FirstAdd returns the index of the first add, or the number of ops if there is none.
func (w *Write) FirstAdd() int {
	for i := range w.Ops {
		if w.Ops[i].Add != nil {
			return i
		}
	}
	return len(w.Ops)
}

// Decline replaces the ops and the rows of a decoded transfer with those of its decline.
func (c *Command) Decline(indexes *index.Table, reason transfer.Reason) error {
	w := &c.Write
	kept := w.FirstAdd()
	w.Ops[0].Value = transfer.Decline(w.Ops[0].Value, reason)

	// An index can read the reason, so the record gets new rows. Those of the data need its plaintext, which
	// only the proposer had.
	rows, err := deriveRows(indexes, w.Ops[:1], nil)
	if err != nil {
		return err
	}
	for d := range c.Documents() {
		if isOfData := d.Position > 0 && d.Position < uint64(kept); isOfData {
			rows.add(d, nil)
		}
	}

	clear(w.Ops[kept:])
	c.Rows, w.Ops = rows, w.Ops[:kept]
	return nil
}

// validateDecision checks that w has the form that its Decision, if any, needs.
func (w *Write) validateDecision() error {
	x := w.Decision
	if x == nil {
		return nil
	}

	first := w.FirstAdd()
	isOther := func(op Op) bool { return op.Add == nil }
	changesTerms := func(op Op) bool { return op.ChangesTerms() }
	switch {
	case first < 1 || first > 2 || !w.Ops[0].IsPut() || slices.ContainsFunc(w.Ops[first:], isOther):
		return errors.New("a transfer must be a record, possibly its data, and then only adds")
	case slices.ContainsFunc(w.Ops, changesTerms):
		return errors.New("a transfer must not change terms")
	case len(w.Claims) > 0 || len(w.Checks) > 0 || w.HasFinalRejections():
		// Each of these refers to ops or to a rejection that a decline removes.
		return errors.New("a transfer must not have claims or checks, or count its rejections")
	case len(x.Assumed) > maxAssumed:
		return fmt.Errorf("a transfer must assume at most %d keys", maxAssumed)
	case x.MayDecline && !bytes.HasPrefix(w.Ops[0].Value, []byte(transfer.AppliedStart)):
		return errors.New("the record of a transfer that may be declined must start with its outcome")
	}

	previous := first - 1
	for _, i := range x.Undecided {
		if i <= previous || i >= len(w.Ops) {
			return errors.New("the undecided ops of a transfer must be adds, in ascending order")
		}
		previous = i
	}
	return nil
}

func (x *Decision) maxBytes() int {
	size := 3 + binary.MaxVarintLen64 + (1+len(x.Undecided))*binary.MaxVarintLen32
	for _, key := range x.Assumed {
		size += binary.MaxVarintLen32 + len(key)
	}
	return size
}

func (x *Decision) append(b []byte) []byte {
	b = wire.AppendBool(wire.AppendBool(b, x.MayDecline), x.Follows)
	b = binary.AppendUvarint(b, uint64(len(x.Undecided)))
	for _, i := range x.Undecided {
		b = binary.AppendUvarint(b, uint64(i))
	}

	b = binary.AppendUvarint(append(b, byte(len(x.Assumed))), x.AssumedSince)
	for _, key := range x.Assumed {
		b = append(binary.AppendUvarint(b, uint64(len(key))), key...)
	}
	return b
}

func decodeDecision(d *wire.Decoder) *Decision {
	x := &Decision{MayDecline: d.Bool(), Follows: d.Bool()}
	for range d.Count(d.Uvarint(), 1) {
		x.Undecided = append(x.Undecided, int(min(d.Uvarint(), MaxBatchOps)))
	}

	assumed := d.U8()
	x.AssumedSince = d.Uvarint()
	for range assumed {
		x.Assumed = append(x.Assumed, d.Take(d.Uvarint()))
	}
	return x
}
