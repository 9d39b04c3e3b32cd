package jsonfilter

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"unsafe"

	"github.com/tidwall/gjson"
)

// A Condition is a parsed filter expression or where condition.
type Condition struct {
	Param string // "filter" or "where"
	Text  string
	Root  Node
	// Alternatives are other conditions that the author may have meant. They never select a value.
	Alternatives []*Condition

	membership    []*Condition // more alternatives, which apply if a where condition finds an array
	cost          int
	arraySearches int // the number of Contains nodes
}

// A Correction names an alternative that matches a value where the condition itself does not.
type Correction struct{ Given, Meant *Condition }

// String describes the correction to the author of the condition.
func (c Correction) String() string {
	return fmt.Sprintf("%s=%s matches nothing, but %s=%s would match", c.Given.Param, c.Given.Text, c.Meant.Param, c.Meant.Text)
}

// A Set is a list of conditions that must all hold.
type Set []*Condition

// arraySearchCost is the cost of decoding every element of an array. Its unit is one pass that only
// skips the array.
const arraySearchCost = 30

// Cost estimates the most work that Matches does, in passes over the value.
func (s Set) Cost() (passes int) {
	for _, c := range s {
		passes += c.cost + arraySearchCost*c.arraySearches
	}
	return passes
}

// HasAlternatives reports whether Diagnose can return corrections.
func (s Set) HasAlternatives() bool {
	return slices.ContainsFunc(s, func(c *Condition) bool { return len(c.Alternatives)+len(c.membership) > 0 })
}

// Matches reports whether value meets all conditions. A value that is not valid JSON meets no
// condition, not even a negated one.
func (s Set) Matches(value []byte) bool {
	value = trimValue(value)
	root := rootOf(value)
	for _, c := range s {
		if !c.Root.holds(root) {
			return false
		}
	}
	return len(s) == 0 || json.Valid(value)
}

// Diagnose is like Matches, but tries the alternatives of a condition that fails. It returns the
// substitutions that it made, so value meets the set as written only if no substitution is
// returned.
func (s Set) Diagnose(value []byte) (corrections []Correction, ok bool) {
	value = trimValue(value)
	root := rootOf(value)
	for _, c := range s {
		meant := c.firstMatch(root)
		if meant == nil {
			return nil, false
		}
		if meant != c {
			corrections = append(corrections, Correction{c, meant})
		}
	}
	if len(s) > 0 && !json.Valid(value) {
		return nil, false
	}
	return corrections, true
}

// firstMatch returns c if it holds, or else the first alternative that does, or nil.
func (c *Condition) firstMatch(root gjson.Result) *Condition {
	var membership []*Condition
	if where, ok := c.Root.(*TextEquals); ok {
		found := where.find(root)
		if where.equals(found) {
			return c
		}
		if found.IsArray() {
			membership = c.membership
		}
	} else if c.Root.holds(root) {
		return c
	}
	for _, list := range [][]*Condition{membership, c.Alternatives} {
		for _, alt := range list {
			if meant := alt.firstMatch(root); meant != nil {
				return meant
			}
		}
	}
	return nil
}

func trimValue(value []byte) []byte {
	return bytes.TrimSpace(bytes.TrimPrefix(value, []byte("\ufeff")))
}

// rootOf returns a view of value, which can be large and is therefore not copied. Nothing derived
// from the result may outlive the evaluation.
func rootOf(value []byte) gjson.Result {
	return gjson.Parse(unsafe.String(unsafe.SliceData(value), len(value)))
}
