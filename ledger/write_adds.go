package ledger

import (
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/integer"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// An AddError indicates that a command appended nothing because one of its adds was rejected.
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

// balanceOf returns the balance that a version of key gives it. The version may be pending.
func (v *view) balanceOf(key []byte, version Lookup) (command.Balance, error) {
	if !version.Live {
		return command.Balance{}, nil
	}
	e, err := v.get(key, version.Seq, true) // a value that this leaves out is too long for an integer
	if err != nil {
		return command.Balance{}, err
	}
	return command.BalanceOf(e.ContentType, e.Value), nil
}

// findBalances completes the lookups of w with the balances of its adds.
func (v *view) findBalances(w *Command, found *Lookups) error {
	newest := found.Newest
	for i := range w.Ops {
		op := &w.Ops[i]
		if op.Add != nil {
			b, err := v.balanceOf(op.Key, newest[0])
			if err != nil {
				return err
			}
			found.Balances = append(found.Balances, b)
		}
		if op.DependsOnKey() {
			newest = newest[1:]
		}
	}
	return nil
}

// resolveAdds sets the value of each add of w to its sum. outcome is an *AddError if one is rejected.
// Like checkPreconditions, it examines only the entries since the lookups.
func (a *applier) resolveAdds(w *Command, found Lookups) (outcome, err error) {
	v, err := a.l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
	earlier := make(map[string]*WriteOp) // the last op of each key so far
	dependent, adds := 0, 0
	for i := range w.Ops {
		op := &w.Ops[i]
		if op.Add != nil {
			var b command.Balance
			newest, err := v.newestVersion(op.Key, found.Size, ^uint64(0))
			if newest.Exists && err == nil {
				b, err = v.balanceOf(op.Key, newest)
			} else if len(found.Newest) > 0 {
				newest, b = found.Newest[dependent], found.Balances[adds]
			}
			if err != nil {
				return nil, err
			}
			if last := earlier[string(op.Key)]; last != nil && last.IsPut() {
				b = command.BalanceOf(last.ContentType, last.Value)
			} else if last != nil {
				b = command.Balance{}
			}
			var sum integer.Int
			if sum, b.Failure = op.Add.To(b); b.Failure != 0 {
				return &AddError{OpIndex: i, Balance: b, Exists: newest.Exists, Seq: newest.Seq}, nil
			}
			op.Value, adds = sum.Append(nil), adds+1
		}
		if earlier[string(op.Key)] = op; op.DependsOnKey() {
			dependent++
		}
	}
	return nil, nil
}
