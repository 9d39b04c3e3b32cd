package ledger

import (
	"fmt"

	"github.com/scribe-ledger/scribe/ledger/command"
)

// An AddError indicates that a command appended nothing because one of its adds was rejected, or
// a delete with OnlyZeroBalance.
type AddError struct {
	OpIndex int
	// Balance has the reason and, if it is an integer, the key's value before the op.
	Balance command.Balance
	Exists  bool   // the key had a version before the command, live or tombstone
	Seq     uint64 // of the newest such version
}

func (e *AddError) Error() string {
	return fmt.Sprintf("ledger: the add of op %d was rejected", e.OpIndex)
}

// balance returns the balance that x gives its key. A value that x leaves out is too long for an integer.
func (x *typedVersion) balance() command.Balance {
	if !x.Live {
		return command.Balance{}
	}
	return command.BalanceOf(x.contentType, x.value)
}

// An adder computes the sums of the adds of one command. It must see every op, in order.
type adder struct {
	earlier  map[string]*WriteOp // the last op of each key so far; nil if no op reads a balance
	rejected error               // the *AddError of the first op that has failed
}

// resolve checks op i against its key's balance, and sets its value to the sum if it is an add.
// newest and b describe its key before the command.
func (s *adder) resolve(op *WriteOp, i int, newest Lookup, b command.Balance) {
	if s.earlier == nil || s.rejected != nil {
		return
	}
	if op.ReadsBalance() {
		if last := s.earlier[string(op.Key)]; last != nil && last.IsPut() {
			b = command.BalanceOf(last.ContentType, last.Value)
		} else if last != nil {
			b = command.Balance{}
		}

		b.Failure = op.Resolve(b)
		if b.Failure != 0 {
			s.rejected = &AddError{OpIndex: i, Balance: b, Exists: newest.Exists, Seq: newest.Seq}
			return
		}
	}
	s.earlier[string(op.Key)] = op
}
