package jsonfilter

import (
	"encoding/json"
	"strings"

	"github.com/tidwall/gjson"
)

// A Document is a valid JSON value whose fields can be listed. Indexes read fields through it, so
// they see the same values as conditions do. It aliases the bytes that it was parsed from, and so do
// the values that it yields.
type Document struct{ root gjson.Result }

// ParseDocument reports whether value is JSON, and returns it as a Document.
func ParseDocument(value []byte) (Document, bool) {
	value = trimValue(value)
	return Document{rootOf(value)}, json.Valid(value)
}

// A Path selects fields of a Document.
type Path []Step

// ParsePath parses member names or array indexes that are separated by dots.
func ParsePath(dotted string) (path Path, ok bool) {
	for name := range strings.SplitSeq(dotted, ".") {
		if name == "" {
			return nil, false
		}
		path = append(path, Step{Name: name, IsIndex: isDigits(name), pattern: gjson.Escape(name)})
	}
	return path, true
}

// Visit calls f with each value at path, until f returns false. An array is replaced by its
// elements, unless the path continues with an index. The Text of a number is its literal.
func (d Document) Visit(path Path, f func(Value) bool) { visit(d.root, path, f) }

func visit(at gjson.Result, path Path, f func(Value) bool) (more bool) {
	if !at.IsArray() || (len(path) > 0 && path[0].IsIndex) {
		return visitOne(at, path, f)
	}
	more = true
	at.ForEach(func(_, element gjson.Result) bool {
		more = (element.IsArray() && len(path) > 0) || visitOne(element, path, f)
		return more
	})
	return more
}

func visitOne(at gjson.Result, path Path, f func(Value) bool) bool {
	if len(path) > 0 {
		return at.Type != gjson.JSON || visit(gjson.Get(at.Raw, path[0].pattern), path[1:], f)
	}
	v := valueOf(at)
	if at.Type == gjson.Number {
		v.Text = at.Raw
	}
	return v.Kind == Null || f(v)
}

// ParseNumber parses text as the function number of a filter does.
func ParseNumber(text string) (Value, bool) {
	v := Value{Kind: String, Text: text}.convert(Number)
	return v, v.Kind == Number
}
