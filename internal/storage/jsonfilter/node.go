package jsonfilter

import (
	"slices"
	"strings"

	"github.com/tidwall/gjson"
)

// A Node is a node of a condition's syntax tree: And, Or, *Not, *Compare, *OneOf, *Contains or
// *TextEquals.
type Node interface {
	test(root gjson.Result) Verdict
}

// And holds if all of its nodes hold.
type And []Node

// Or holds if any of its nodes holds.
type Or []Node

// Not holds if Node does not. The parser represents != and "not in" with it.
type Not struct{ Node Node }

// Compare compares a field with a literal or another field. Left is always a field.
type Compare struct {
	Op          string // ==, <, <=, > or >=
	Left, Right Operand
}

// OneOf holds if a field equals one of a list of literals.
type OneOf struct {
	Field Operand
	List  []Value
}

// Contains holds if a field is an array with an element that equals Element.
type Contains struct{ Element, Array Operand }

// An Operand is a field of the JSON value, or a literal.
type Operand struct {
	IsField bool
	Path    Path // empty for the whole value
	As      Kind // Number or Time if the field is converted by number() or date(), else Null
	Literal Value
}

// A Step selects a member of an object or an element of an array.
type Step struct {
	Name    string // the member's name, or the index in decimal
	IsIndex bool
	pattern string // Name in gjson syntax
}

func (n And) test(root gjson.Result) Verdict {
	return testAll(n, func(m Node) Verdict { return m.test(root) })
}

func (n Or) test(root gjson.Result) Verdict {
	return testAny(n, func(m Node) Verdict { return m.test(root) })
}

func (n *Not) test(root gjson.Result) Verdict { return n.Node.test(root).negate() }

func (n *Compare) test(root gjson.Result) Verdict {
	left, right := n.Left.find(root), n.Right.find(root)
	verdict := n.testValues(n.Left.evaluate(left), n.Right.evaluate(right))
	needsScalar := n.Right.IsField || n.Right.Literal.Kind != Null
	if n.Left.isUnreadable(&root, &left, needsScalar) || n.Right.isUnreadable(&root, &right, needsScalar) {
		return verdict.withUnreadablePath()
	}
	return verdict
}

func (n *Compare) testValues(left, right Value) Verdict {
	if n.Right.IsField && left.Kind == Null {
		return mismatch // two missing fields, which may both be misspelled, are not equal
	}
	if n.Left.isTime() || n.Right.isTime() {
		left, right = left.convert(Time), right.convert(Time)
		if hasUnreadableTime(left, right) {
			return timeMismatch
		}
	}
	return verdictOf(n.holds(left, right))
}

func (n *Compare) holds(left, right Value) bool {
	order, ok := compare(left, right)
	switch {
	case !ok:
		return false
	case n.Op == "==":
		return order == 0
	case left.Kind == Bool:
		return false
	case order == 0:
		return strings.HasSuffix(n.Op, "=")
	}
	return order < 0 == strings.HasPrefix(n.Op, "<")
}

func (n *OneOf) test(root gjson.Result) Verdict {
	field := n.Field.find(root)
	verdict := n.testValue(n.Field.evaluate(field))
	needsScalar := slices.ContainsFunc(n.List, func(v Value) bool { return v.Kind != Null })
	if n.Field.isUnreadable(&root, &field, needsScalar) {
		return verdict.withUnreadablePath()
	}
	return verdict
}

func (n *OneOf) testValue(field Value) Verdict {
	if len(n.List) > 0 && n.List[0].Kind == Time {
		field = field.convert(Time)
		if hasUnreadableTime(field, n.List[0]) {
			return timeMismatch
		}
	}
	return verdictOf(slices.ContainsFunc(n.List, field.equals))
}

func (n *Contains) test(root gjson.Result) Verdict {
	array, element := n.Array.find(root), n.Element.find(root)
	verdict := n.testArray(array, n.Element.evaluate(element))
	if n.Array.isUnreadable(&root, &array, false) || n.Element.isUnreadable(&root, &element, true) {
		return verdict.withUnreadablePath()
	}
	return verdict
}

func (n *Contains) testArray(array gjson.Result, want Value) Verdict {
	if !array.IsArray() || (n.Element.IsField && want.Kind == Null) {
		return mismatch
	}
	verdict := mismatch
	array.ForEach(func(_, item gjson.Result) bool {
		element := valueOf(item)
		if n.Element.isTime() {
			element = element.convert(Time)
			if hasUnreadableTime(element, want) {
				verdict = timeMismatch
			}
		}
		if element.equals(want) {
			verdict = match
		}
		return verdict != match
	})
	return verdict
}

// isTime reports whether o is a call of date. Whatever is compared with it is read as a time.
func (o *Operand) isTime() bool { return o.As == Time || o.Literal.Kind == Time }

// isUnreadable reports whether o is a field whose path is unreadable.
func (o *Operand) isUnreadable(root, found *gjson.Result, needsScalar bool) bool {
	return o.IsField && o.Path.isUnreadable(root, found, needsScalar)
}

// evaluate returns the literal, or the value of the field that find has returned.
func (o *Operand) evaluate(found gjson.Result) Value {
	if !o.IsField {
		return o.Literal
	}
	v := valueOf(found)
	if o.As != Null {
		return v.convert(o.As)
	}
	return v
}

// find returns the field, or the zero Result if it is missing. It takes one step at a time, because
// a gjson path does not distinguish an index from a name.
func (o *Operand) find(at gjson.Result) gjson.Result {
	for i := range o.Path {
		step := &o.Path[i]
		if (step.IsIndex && !at.IsArray()) || (!step.IsIndex && !at.IsObject()) {
			return gjson.Result{}
		}
		at = gjson.Get(at.Raw, step.pattern)
	}
	return at
}
