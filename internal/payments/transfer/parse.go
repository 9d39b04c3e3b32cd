package transfer

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
)

// declineCodes are the codes that a Reason can have.
var declineCodes = []string{terms.BoundViolated, terms.Overflow, terms.KeyNotFound, terms.AccountFrozen, terms.AccountClosed}

// Parse decodes a record. Names are case-sensitive, unknown fields are ignored, null means omitted, and
// of two fields with one name the last counts.
//
// It returns an error for a foreign value, together with the fields that it could read. Those can describe
// the value to an operator, but must decide nothing.
func Parse(value []byte) (*Record, error) {
	r := new(Record)
	if !utf8.Valid(value) {
		return r, errors.New("it is not valid UTF-8")
	}
	var p parser
	fields := p.object(value, "value")
	r.Outcome = p.text(fields, "outcome")
	r.HasSubject = p.flag(fields, "has_subject")
	r.IsRestored = p.flag(fields, "restored")
	r.Salt = p.text(fields, "salt")
	r.Data = slices.Clone(fields["data"])
	r.Adds = p.adds(fields["adds"])
	if hold := fields["hold"]; hold != nil {
		r.Hold = p.hold(hold)
	}
	if sweep := fields["sweep"]; sweep != nil {
		r.Sweep = &Sweep{UpTo: p.number(p.object(sweep, "sweep"), "up_to")}
	}
	if reason := fields["reason"]; reason != nil {
		r.Reason = p.reason(reason)
	}

	if err := cmp.Or(p.err, r.check()); err != nil {
		return r, err
	}
	if r.Sweep != nil {
		return r, r.checkSweep()
	}
	return r, r.checkHold()
}

// check returns an error if the fields of r contradict the format or each other.
func (r *Record) check() error {
	salt, saltErr := hex.DecodeString(r.Salt)
	switch {
	case saltErr != nil || len(salt) != SaltBytes:
		return fmt.Errorf("its salt is not %d bytes in hex", SaltBytes)
	case r.HasSubject && r.Data != nil:
		return errors.New("it has both data and a subject")
	case r.Outcome == Applied && r.Reason == nil:
		return nil
	case r.Outcome != Declined || r.Reason == nil:
		return errors.New("it is neither applied without a reason nor declined with one")
	case r.IsEarlyVoid():
		return nil // checkHold has its rules
	case !slices.Contains(declineCodes, r.Reason.Code):
		return fmt.Errorf("its reason %.50q is unknown", r.Reason.Code)
	case !slices.ContainsFunc(r.Adds, func(add Add) bool { return add.Key == r.Reason.Key }):
		return errors.New("its reason names none of its adds")
	}
	return nil
}

// A parser keeps the first error, and continues with the other fields.
type parser struct{ err error }

func (p *parser) fail(format string, args ...any) {
	if p.err == nil {
		p.err = fmt.Errorf(format, args...)
	}
}

func (p *parser) object(text []byte, name string) object {
	fields, err := decodeObject(text)
	if err != nil {
		p.fail("its %s is not a JSON object", name)
	}
	return fields
}

// UnwrapData returns the data in the value of the entry that holds it for a subject, and reports whether
// that value is an object without other fields.
func UnwrapData(value []byte) (data json.RawMessage, isWrapped bool) {
	fields, err := decodeObject(value)
	data = slices.Clone(fields["data"])
	delete(fields, "data")
	if data == nil {
		data = json.RawMessage("null")
	}
	return data, err == nil && len(fields) == 0
}

// text returns a string, or "" if the field is omitted.
func (p *parser) text(fields object, name string) string {
	value := fields[name]
	if value == nil {
		return ""
	}

	text, err := decodeString(value)
	if err != nil {
		p.fail("its field %s has the wrong type", name)
	}
	return text
}

func (p *parser) requiredText(fields object, name string) string {
	if fields[name] == nil {
		p.fail("it lacks the field %s", name)
	}
	return p.text(fields, name)
}

// flag returns a boolean, or false if the field is omitted.
func (p *parser) flag(fields object, name string) bool {
	value := string(fields[name])
	if value != "" && value != "true" && value != "false" {
		p.fail("its field %s has the wrong type", name)
	}
	return value == "true"
}

// number returns the text of a number, or "" if the field is omitted.
func (p *parser) number(fields object, name string) string {
	if fields[name] == nil {
		return ""
	}

	text := p.text(fields, name)
	n, err := integer.Parse([]byte(text))
	if isShortest := err == nil && n.String() == text; !isShortest {
		p.fail("its %s %.50q is not an integer in its shortest form", name, text)
	}
	return text
}

func (p *parser) adds(value []byte) (adds []Add) {
	elements, isArray := decodeObjects(value)
	if value == nil {
		p.fail("it lacks the field adds")
	} else if !isArray {
		p.fail("its field adds has the wrong type")
	}

	adds = slices.Grow(adds, len(elements))
	for _, fields := range elements {
		adds = append(adds, p.add(fields))
	}
	return adds
}

func (p *parser) add(fields object) Add {
	if fields == nil {
		p.fail("its add is not a JSON object")
	}

	add := Add{Amount: p.number(fields, "amount"), Min: p.number(fields, "min"), Max: p.number(fields, "max")}
	add.Key = p.requiredText(fields, "key")
	add.IfExists = p.flag(fields, "if_exists")
	add.Force = p.flag(fields, "force")
	if add.Amount == "" {
		p.fail("an add lacks its amount")
	}
	return add
}

func (p *parser) reason(text []byte) *Reason {
	fields := p.object(text, "reason")
	reason := &Reason{Balance: p.number(fields, "balance"), Bound: p.number(fields, "bound"), Source: p.text(fields, "source")}
	reason.Code = p.requiredText(fields, "code")
	if reason.Code != Voided {
		reason.Key = p.requiredText(fields, "key")
	}
	return reason
}

func (p *parser) hold(text []byte) *Hold {
	fields := p.object(text, "hold")
	hold := &Hold{Timeout: p.number(fields, "timeout"), Step: p.text(fields, "step")}
	hold.Action = p.requiredText(fields, "action")
	if fields["step"] != nil && hold.Step == "" {
		p.fail("the id of its step is empty")
	}
	return hold
}
