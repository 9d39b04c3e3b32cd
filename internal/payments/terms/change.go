package terms

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"strings"
)

// Inherited is the text with which a request removes an account's own bound, so that the book's applies.
const Inherited = "rules"

// A Change replaces some of an account's terms.
type Change struct {
	Terms
	SetsMin, SetsMax, SetsState bool
	// Reopens lets the change give a closed account another state. Otherwise a late or repeated freeze
	// would let money into that account again.
	Reopens bool
}

// Replace returns the change that gives an account exactly the terms t.
func Replace(t Terms) Change {
	return Change{Terms: t, SetsMin: true, SetsMax: true, SetsState: true, Reopens: true}
}

// Closes reports whether c closes the account.
func (c *Change) Closes() bool { return c.SetsState && c.State == Closed }

// Apply returns the terms after the change. It reports false if c would reopen the account without Reopens.
func (c *Change) Apply(t Terms) (_ Terms, isAllowed bool) {
	wouldReopen := t.State == Closed && c.SetsState && c.State != Closed
	if wouldReopen && !c.Reopens {
		return t, false
	}

	if c.SetsMin {
		t.Min = c.Min
	}
	if c.SetsMax {
		t.Max = c.Max
	}
	if c.SetsState {
		t.State = c.State
	}
	return t, true
}

// A Request is the body of PATCH /v1/terms. An empty field keeps its term.
type Request struct {
	Min    BoundText `json:"min,omitempty"`
	Max    BoundText `json:"max,omitempty"`
	State  string    `json:"state,omitempty"`
	Reopen bool      `json:"reopen,omitzero"`
}

// A BoundText is an integer, None or Inherited.
type BoundText string

// UnmarshalJSON accepts a bound with or without quotes. Request.Change checks it.
func (b *BoundText) UnmarshalJSON(text []byte) error {
	if jsontext.Value(text).Kind() == 'n' {
		return nil
	}
	*b = BoundText(strings.Trim(string(text), `"`))
	if *b == "" {
		return errors.New("a bound cannot be empty")
	}
	return nil
}

// ParseChange decodes and validates the body of a request.
func ParseChange(body []byte) (Change, error) {
	var r Request
	if json.Unmarshal(body, &r, json.RejectUnknownMembers(true)) != nil {
		return Change{}, errors.New(`the body must be a JSON object with only the fields "min", "max", "state" and "reopen", ` +
			`such as {"min":-500} or {"state":"frozen"}`)
	}
	return r.Change()
}

// Change validates r.
func (r *Request) Change() (c Change, err error) {
	c = Change{SetsMin: r.Min != "", SetsMax: r.Max != "", SetsState: r.State != "", Reopens: r.Reopen}
	if !c.SetsMin && !c.SetsMax && !c.SetsState {
		return c, errors.New("it names neither a minimum, a maximum nor a state")
	}

	c.Min, err = r.Min.parse("minimum")
	if err != nil {
		return c, err
	}
	c.Max, err = r.Max.parse("maximum")
	if err != nil {
		return c, err
	}
	if c.Max.isNumber && c.Min.isAbove(c.Max.number) {
		return c, fmt.Errorf("the minimum %v exceeds the maximum %v", c.Min, c.Max)
	}

	if c.SetsState {
		c.State, err = ParseState(r.State)
	}
	if err != nil {
		return c, fmt.Errorf("the state %.50q is invalid: %w", r.State, err)
	}
	return c, nil
}

func (b BoundText) parse(name string) (Bound, error) {
	if b == Inherited {
		return Bound{}, nil
	}

	bound, err := ParseBound(string(b))
	if err != nil {
		return bound, fmt.Errorf("the %s %.50q must be %q, %q, or a signed 128-bit integer in the smallest unit, such as cents",
			name, b, None, Inherited)
	}
	return bound, nil
}
