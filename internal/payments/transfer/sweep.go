package transfer

import (
	"errors"
	"fmt"
	"math/big"
	"strings"
)

// A Sweep marks a record whose amount the node has chosen.
type Sweep struct {
	UpTo string `json:"up_to,omitempty"` // empty without a cap
}

// A SweepRequest asks to move what an account has above its floor.
type SweepRequest struct {
	From string `json:"from"`
	To   string `json:"to"`
	Sweep
}

// Swept returns the amount that the record of a sweep moves.
func (r *Record) Swept() *big.Int { return r.Adds[1].Change() }

// Choose returns the basis of the sweep for an account with a balance and a minimum, which may be empty.
func (s *SweepRequest) Choose(balance *big.Int, minimum string) Basis {
	floor := minimum
	if floor == "" || isNegative(floor) {
		floor = "0"
	}

	amount := new(big.Int).Sub(balance, toBig(floor))
	switch {
	case amount.Sign() < 0:
		amount.SetInt64(0)
	case !s.allows(amount):
		amount = toBig(s.UpTo)
	}
	return Basis{Amount: amount, Floor: floor}
}

func (s *Sweep) allows(amount *big.Int) bool {
	return amount.Sign() >= 0 && (s.UpTo == "" || amount.Cmp(toBig(s.UpTo)) <= 0)
}

// newAdds returns the adds of the sweep's record.
func (s *SweepRequest) newAdds(b Basis) ([]Add, error) {
	debit := Add{Key: s.From, Amount: negate(b.Amount), IfExists: true}

	// An account that is below its floor would fail even an add of 0.
	if b.Amount.Sign() > 0 {
		if b.Floor == "" || isNegative(b.Floor) {
			return nil, errors.New("a sweep must not overdraw its account")
		}
		debit.Min = b.Floor
	}
	return []Add{debit, {Key: s.To, Amount: b.Amount.String()}}, nil
}

func (s *Sweep) checkCap() error {
	if s.UpTo != "" && !isPositive(s.UpTo) {
		return fmt.Errorf("the cap of its sweep is %.50s, but must be a positive 128-bit integer; omit it to take everything", s.UpTo)
	}
	return nil
}

// checkSweep returns an error unless the adds of r are those of its sweep.
func (r *Record) checkSweep() error {
	if err := r.Sweep.checkCap(); err != nil {
		return err
	}
	if r.Hold != nil || len(r.Adds) != 2 || Sum(r.Adds).Sign() != 0 || !r.Sweep.allows(r.Swept()) {
		return errors.New("a sweep has no hold, and has one debit and an equal credit within its cap")
	}
	return nil
}

func (r *Request) checkSweep() error {
	s := r.Sweep
	switch {
	case r.Hold != nil || len(r.Adds) > 0:
		return errors.New("a sweep has neither adds nor a hold")
	case s.From == "" || s.To == "" || s.From == s.To:
		return errors.New("a sweep needs two different accounts")
	}

	for _, key := range r.Accounts() {
		if strings.HasSuffix(key, HeldSuffix) {
			return fmt.Errorf("the account %q of its sweep ends in %s; give the key of the account", key, HeldSuffix)
		}
		if err := r.checkAdd(&Add{Key: key, Amount: "0"}); err != nil {
			return err
		}
	}
	return s.checkCap()
}
