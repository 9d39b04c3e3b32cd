package terms

import (
	"errors"
	"strings"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
)

// Level is the feature level at which applying a command decides transfers, and accounts have terms.
const Level = 12

// Terms are an account's own bounds and its state. The zero Terms are those of an account without any.
type Terms struct {
	Bounds
	State State
}

// Bounds limit a balance.
type Bounds struct{ Min, Max Bound }

// A Bound is a number, None, or not stated. The zero Bound is not stated.
type Bound struct {
	number             integer.Int
	isStated, isNumber bool
}

// None is the text of a Bound that lifts a less specific one.
const None = "none"

// At returns the bound with a number.
func At(number integer.Int) Bound { return Bound{number: number, isStated: true, isNumber: true} }

// ParseBound parses an integer or None. An empty text is the Bound that is not stated.
func ParseBound(text string) (Bound, error) {
	if text == "" || text == None {
		return Bound{isStated: text == None}, nil
	}

	number, err := integer.Parse([]byte(text))
	if err != nil {
		return Bound{}, err
	}
	return At(number), nil
}

// ParseBounds is ParseBound for both bounds of a valid record or book.
func ParseBounds(minimum, maximum string) (b Bounds) {
	b.Min, _ = ParseBound(minimum) // The record's or the book's parser has checked both.
	b.Max, _ = ParseBound(maximum)
	return b
}

// IsStated reports whether b is a number or None.
func (b Bound) IsStated() bool { return b.isStated }

// String reverses ParseBound.
func (b Bound) String() string {
	switch {
	case b.isNumber:
		return b.number.String()
	case b.isStated:
		return None
	}
	return ""
}

// Contain reports whether a balance is within both bounds.
func (b Bounds) Contain(balance integer.Int) bool {
	return !b.Min.isAbove(balance) && !b.Max.isBelow(balance)
}

// Or returns b, with the bounds of other in place of those that b does not state.
func (b Bounds) Or(other Bounds) Bounds {
	if !b.Min.isStated {
		b.Min = other.Min
	}
	if !b.Max.isStated {
		b.Max = other.Max
	}
	return b
}

func (b Bound) isAbove(x integer.Int) bool { return b.isNumber && b.number.Cmp(x) > 0 }
func (b Bound) isBelow(x integer.Int) bool { return b.isNumber && b.number.Cmp(x) < 0 }

// A State says which adds an account accepts.
type State uint8

// The states of an account.
const (
	Open   State = iota
	Frozen       // declines debits
	Closed       // declines debits and credits
)

func (s State) String() string { return [...]string{"open", "frozen", "closed"}[s] }

// ParseState reverses State.String.
func ParseState(text string) (State, error) {
	for s := range Closed + 1 {
		if s.String() == text {
			return s, nil
		}
	}
	return Open, errors.New(`expected "open", "frozen" or "closed"`)
}

// IsZero reports whether t has neither a bound nor a state.
func (t Terms) IsZero() bool { return t == Terms{} }

// String returns the parameters that end a balance's content type, such as ";min=-500;state=frozen".
func (t Terms) String() string {
	var text string
	if t.Min.isStated {
		text += ";min=" + t.Min.String()
	}
	if t.Max.isStated {
		text += ";max=" + t.Max.String()
	}
	if t.State != Open {
		text += ";state=" + t.State.String()
	}
	return text
}

// Parse reverses Terms.String, and reports whether text has exactly that form.
func Parse(text string) (_ Terms, isValid bool) {
	if text == "" {
		return Terms{}, true
	}

	// The comparison below rejects whatever these parsers cannot read.
	var t Terms
	for parameter := range strings.SplitSeq(text, ";") {
		switch name, value, _ := strings.Cut(parameter, "="); name {
		case "min":
			t.Min, _ = ParseBound(value)
		case "max":
			t.Max, _ = ParseBound(value)
		case "state":
			t.State, _ = ParseState(value)
		}
	}

	if t.String() != text {
		return Terms{}, false
	}
	return t, true
}

// Of returns the terms in the content type of a live value.
func Of(contentType string) Terms {
	_, parameters := integer.CutParameters(contentType)
	t, _ := Parse(parameters) // Other parameters are no terms.
	return t
}
