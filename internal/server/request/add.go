package request

import (
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/server/opfield"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// opAdd represents "op":"add" while an operation is decoded.
const opAdd = opCheck - 1

// decodeAddField decodes the amount or a bound, which is a number or a string, into a.
func decodeAddField(s *Scanner, a *command.Add, field opfield.Set, name []byte) (err error) {
	var text []byte
	s.skipSpace()
	if s.pos < len(s.b) && s.b[s.pos] == '"' {
		text, err = s.scanString()
	} else {
		text, err = s.scanRawValue()
	}
	if err != nil {
		return err
	}
	x, err := integer.Parse(text)
	switch {
	case err != nil:
		return s.Errorf("%q is %v; write only digits and a sign, in the smallest unit, such as cents", name, err)
	case field == opfield.Min:
		a.Min, a.HasMin = x, true
	case field == opfield.Max:
		a.Max, a.HasMax = x, true
	default:
		a.Amount = x
	}
	return nil
}

// finishAdd validates the fields that concern an add, and completes op.
func finishAdd(s *Scanner, op *command.Op, a command.Add, set, nulls opfield.Set) error {
	switch {
	case op.Op != opAdd:
		return s.Errorf(`only an add can have "amount", "min" or "max"`)
	case set&opfield.Amount == 0:
		return s.Errorf(`an add must have an "amount"`)
	case nulls&opfield.AddOnly != 0: // JavaScript encodes NaN as null
		return s.Errorf(`a bound is null; omit it to add without that bound`)
	case set&(opfield.Value|opfield.ValueB64|opfield.JSON|opfield.ContentType|opfield.Subject) != 0 || op.NoSubject:
		return s.Errorf(`an add must not have a value, a content type, a subject or "no_subject"`)
	case a.HasMin && a.HasMax && a.Min.Cmp(a.Max) > 0:
		return s.Errorf(`the "min" of an add must not exceed its "max"`)
	}
	op.SetAdd(&a)
	return nil
}
