package index

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
)

// maxPlanSpans limits the combinations of listed values that a plan looks up.
const maxPlanSpans = 256

// A Plan lists the spans to read for a filter. Every document that matches the filter has a row in
// one of them. The spans may also contain rows of other documents.
type Plan struct {
	Index *Definition
	Spans []Span // ascending and disjoint
	Score int    // grows with the number of fields that narrow the spans
}

// NewPlan returns x's plan for the documents that meet all conditions. ok is true only if the
// conditions constrain the first field, and no document without rows can meet them. Unless x has a
// supplement, its outcome counts must show that.
func NewPlan(x *Index, conditions jsonfilter.Set) (p Plan, ok bool) {
	omitted := x.Outcomes
	if x.Supplement.Exists {
		clear(omitted[:])
	}
	if !x.Ready || omitted[TooLong]+omitted[Encrypted] > 0 {
		return Plan{}, false
	}
	constraints := make([]constraint, len(x.Fields))
	for i := range x.Fields {
		c := &constraints[i]
		c.field, c.areTypesRight = &x.Fields[i], omitted[WrongType] == 0
		c.hasSupplement = x.Supplement.Exists
		for _, cond := range conditions {
			c.add(cond.Root)
		}
		if !c.isSet() && (i == 0 || omitted[MissingField]+omitted[WrongType] > 0) {
			return Plan{}, false
		}
	}
	p.Index = x.Definition
	prefixes := []Tuple{appendRowHeader(nil, x.ID)}
	var last constraint
	var markers []Span // those that the spans do not contain
	addMarkers := func() {
		for _, prefix := range prefixes {
			markers = append(markers, markersOf(prefix))
		}
	}
	for _, c := range constraints {
		if c.oneOf == nil || len(prefixes)*len(c.oneOf) > maxPlanSpans {
			last = c
			break
		}
		addMarkers()
		prefixes, p.Score = product(prefixes, c.oneOf), p.Score+2
	}
	if last.min != nil || last.max != nil {
		p.Score++
	}
	if last.min != nil {
		addMarkers()
	}
	for _, prefix := range prefixes {
		p.Spans = append(p.Spans, Span{slices.Concat(prefix, last.min), access.After(string(prefix) + string(last.max))})
	}
	if x.Supplement.Exists {
		for _, span := range slices.Concat(markers, p.Spans) {
			p.Spans = append(p.Spans, x.Supplement.Place(x.ID, span))
		}
		slices.SortFunc(p.Spans, func(a, b Span) int { return bytes.Compare(a.Start, b.Start) })
	}
	return p, p.Score > 0
}

// A constraint describes a value that a field has in every matching document.
type constraint struct {
	field         *Field
	areTypesRight bool // no document was skipped for the type of a field
	hasSupplement bool
	oneOf         []Tuple // ascending; nil if the value can be any
	min, max      Tuple   // inclusive; nil if unbounded
}

func (c *constraint) isSet() bool { return c.oneOf != nil || c.min != nil || c.max != nil }

// add narrows c by a filter node that every matching document satisfies. It ignores a node that
// does not concern c's field.
func (c *constraint) add(node jsonfilter.Node) {
	switch n := node.(type) {
	case jsonfilter.And:
		for _, conjunct := range n {
			c.add(conjunct)
		}
	case *jsonfilter.Compare:
		switch {
		case n.Right.IsField || !c.isField(n.Left):
		case n.Op == "==":
			c.addOneOf(n.Right.Literal)
		default:
			c.addBound(n.Op, n.Right.Literal)
		}
	case *jsonfilter.OneOf:
		if c.isField(n.Field) {
			c.addOneOf(n.List...)
		}
	case *jsonfilter.Contains:
		// A filter reads times that the index ignores. If the array also has a time that the index
		// reads, the document is not counted as skipped, and only a supplement accounts for it.
		mayMissElement := n.Element.Literal.Kind == jsonfilter.Time && !c.hasSupplement
		if !n.Element.IsField && c.isField(n.Array) && !mayMissElement {
			c.addOneOf(n.Element.Literal)
		}
	case *jsonfilter.TextEquals:
		if strings.Join(n.Path, ".") == c.field.Path {
			c.addText(n.Text)
		}
	}
}

// isField reports whether o is c's field. It returns false if o converts the field in a way that
// could match values that are not indexed.
func (c *constraint) isField(o jsonfilter.Operand) bool {
	t := c.field.Type
	return (o.As == jsonfilter.Null || (o.As == jsonfilter.Time && t == Time) || (o.As == jsonfilter.Number && t == Number && c.areTypesRight)) &&
		slices.EqualFunc(o.Path, c.field.steps, func(a, b jsonfilter.Step) bool { return a.Name == b.Name })
}

// mayMissTime reports whether a comparison with v can match a document that the index has skipped,
// because only filters read the form of its time.
func (c *constraint) mayMissTime(v jsonfilter.Value) bool {
	return v.Kind == jsonfilter.Time && !c.areTypesRight
}

// addText adds a where condition, which matches a string by its content and all else by its literal.
func (c *constraint) addText(text string) {
	number, isNumber := jsonfilter.ParseNumber(text)
	asString, isLiteral := jsonfilter.Value{Kind: jsonfilter.String, Text: text}, json.Valid([]byte(text))
	switch {
	case c.field.Type == Number && isNumber && c.areTypesRight:
		c.addOneOf(number)
	case !isLiteral || (c.field.Type == Text && (isNumber || text == "true" || text == "false")):
		c.addOneOf(asString)
	}
}

func (c *constraint) addOneOf(literals ...jsonfilter.Value) {
	var values []Tuple
	for _, v := range literals {
		encoded, ok := c.field.Type.encodeLiteral(v)
		if !ok || c.mayMissTime(v) {
			return
		}
		values = append(values, encoded)
	}
	if values != nil && (c.oneOf == nil || len(values) < len(c.oneOf)) {
		slices.SortFunc(values, func(a, b Tuple) int { return bytes.Compare(a, b) })
		c.oneOf = slices.CompactFunc(values, func(a, b Tuple) bool { return bytes.Equal(a, b) })
	}
}

// addBound adds a comparison. It makes the bound inclusive, because times are rounded.
func (c *constraint) addBound(op string, v jsonfilter.Value) {
	hasSameOrder := map[Type]jsonfilter.Kind{Text: jsonfilter.String, Number: jsonfilter.Number, Time: jsonfilter.Time}[c.field.Type] == v.Kind
	switch bound, ok := c.field.Type.encodeLiteral(v); {
	case !ok || !hasSameOrder || c.mayMissTime(v):
	case op[0] == '>' && bytes.Compare(bound, c.min) > 0:
		c.min = bound
	case op[0] == '<' && (c.max == nil || bytes.Compare(bound, c.max) < 0):
		c.max = bound
	}
}

// encodeLiteral returns an encoding under which every value that equals v is indexed.
func (t Type) encodeLiteral(v jsonfilter.Value) (_ Tuple, ok bool) {
	switch {
	case t == Text && v.Kind == jsonfilter.Number:
		v.Text, ok = IntegerText(v.Number)
		return appendText(nil, v.Text), ok
	case t == Text && (v.Kind == jsonfilter.String || v.Kind == jsonfilter.Bool):
		return appendText(nil, v.Text), true
	case t == Number && v.Kind == jsonfilter.Number:
		return appendNumber(nil, v.Number)
	case t == Time && v.Kind == jsonfilter.String:
		at, ok := parseTime(v.Text)
		return appendTime(nil, at), ok
	}
	return appendTime(nil, v.Time), t == Time && v.Kind == jsonfilter.Time
}
