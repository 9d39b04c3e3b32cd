package jsonfilter

import (
	"bytes"
	"encoding/json"
	"slices"
	"unsafe"

	"github.com/tidwall/gjson"
)

// A Condition is a parsed filter expression or where condition.
type Condition struct {
	Param string // "filter" or "where"
	Text  string
	Root  Node

	cost          int
	arraySearches int // the number of Contains nodes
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

// MatchesInSteps is like Matches, but calls pause before each comparison, and stops if it fails.
func (s Set) MatchesInSteps(value []byte, pause func() error) (matches bool, err error) {
	value = trimValue(value)
	root := rootOf(value)
	var holds func(Node) bool
	holds = func(n Node) bool {
		switch n := n.(type) {
		case And:
			return !slices.ContainsFunc(n, func(m Node) bool { return !holds(m) })
		case Or:
			return slices.ContainsFunc(n, holds)
		case *Not:
			return !holds(n.Node)
		}
		if err == nil {
			err = pause()
		}
		return err == nil && n.holds(root)
	}
	fails := slices.ContainsFunc(s, func(c *Condition) bool { return !holds(c.Root) })
	return !fails && err == nil && (len(s) == 0 || json.Valid(value)), err
}

func trimValue(value []byte) []byte {
	return bytes.TrimSpace(bytes.TrimPrefix(value, []byte("\ufeff")))
}

// rootOf returns a view of value, which can be large and is therefore not copied. Nothing derived
// from the result may outlive the evaluation.
func rootOf(value []byte) gjson.Result {
	return gjson.Parse(unsafe.String(unsafe.SliceData(value), len(value)))
}
