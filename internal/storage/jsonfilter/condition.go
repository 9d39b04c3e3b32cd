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
	arraySearches int  // the number of Contains nodes
	comparesTimes bool // the text calls date
}

// A Set is a list of conditions that must all hold.
type Set []*Condition

// arraySearchCost is the cost of decoding every element of an array. Its unit is one pass that only
// skips the array.
const arraySearchCost = 30

// Cost estimates the most work that Test does, in passes over the value.
func (s Set) Cost() (passes int) {
	for _, c := range s {
		passes += c.cost + arraySearchCost*c.arraySearches
	}
	return passes
}

// Test returns the verdict of all conditions for value. A value that is not valid JSON meets no
// condition, not even a negated one.
func (s Set) Test(value []byte) Verdict {
	return s.test(value, func(n Node, root gjson.Result) Verdict { return n.test(root) })
}

// TestInSteps is like Test, but calls pause before each comparison, and stops if it fails.
func (s Set) TestInSteps(value []byte, pause func() error) (Verdict, error) {
	var err error
	var step func(Node, gjson.Result) Verdict
	step = func(n Node, root gjson.Result) Verdict {
		testChild := func(child Node) Verdict { return step(child, root) }
		switch n := n.(type) {
		case And:
			return testAll(n, testChild)
		case Or:
			return testAny(n, testChild)
		case *Not:
			return testChild(n.Node).negate()
		}
		if err == nil {
			err = pause()
		}
		if err != nil {
			return mismatch
		}
		return n.test(root)
	}
	verdict := s.test(value, step)
	if err != nil {
		return mismatch, err
	}
	return verdict, nil
}

func (s Set) test(value []byte, testNode func(Node, gjson.Result) Verdict) Verdict {
	value = trimValue(value)
	root := rootOf(value)
	verdict := testAll(s, func(c *Condition) Verdict { return testNode(c.Root, root) })
	// Validation comes last, because it reads the whole value and most values do not match.
	if verdict != mismatch && len(s) > 0 && !json.Valid(value) {
		return mismatch
	}
	return verdict
}

// ComparesTimes reports whether s can meet an unreadable time.
func (s Set) ComparesTimes() bool {
	return slices.ContainsFunc(s, func(c *Condition) bool { return c.comparesTimes })
}

func trimValue(value []byte) []byte {
	return bytes.TrimSpace(bytes.TrimPrefix(value, []byte("\ufeff")))
}

// rootOf returns a view of value, which can be large and is therefore not copied. Nothing derived
// from the result may outlive the evaluation.
func rootOf(value []byte) gjson.Result {
	return gjson.Parse(unsafe.String(unsafe.SliceData(value), len(value)))
}
