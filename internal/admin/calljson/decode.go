package calljson

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// A Scalar is a type of field that parses its own JSON or text.
type Scalar interface {
	// DescribeJSON completes the sentence "the field must be".
	DescribeJSON() string
}

// DecodeRequest decodes a text that consists of one object into the struct to which fields points. An
// error starts with the line of the mistake. No array may have more than maxElements, because a megabyte
// of empty objects would take a hundred times that in memory.
func DecodeRequest(text []byte, fields any, maxElements int) error {
	if line := findInvalidUTF8(text); line != 0 {
		return fmt.Errorf("line %d: the request is not valid UTF-8; use the fields that end in _b64 for binary data", line)
	}
	in := input{rest: text, line: 1}
	if !in.skipSpace() {
		return errors.New("the request must be a JSON object")
	}
	object, err := in.readValue()
	if err != nil {
		return err
	}
	if in.skipSpace() {
		return fmt.Errorf("line %d: unexpected text after the request", in.line)
	}
	d := decoder{maxElements: maxElements}
	err = d.decode(object, "the request", fields)
	if mistake, ok := errors.AsType[*lineError](err); ok {
		return locateError(mistake.line, err)
	}
	return err
}

// A decoder fills a struct from a user's object, by the rules in the package comment.
//
// No version of package json can do that alone: it either accepts or rejects every repeated field, also
// in a user's own document, and it reports no line. The decoder therefore walks objects and arrays with
// package jsontext, and passes only the other values to package json.
type decoder struct {
	maxElements    int  // of an array; 0 means no limit
	ignoresUnknown bool // An unknown field is otherwise an error, because it could be a mistyped bound.
	// omitsNull, if set, reports whether a null in the named field leaves that field unset. Otherwise the
	// field's type interprets the null.
	omitsNull func(name string) bool
}

// decode decodes object into the struct to which fields points. noun names the object in an error.
func (d *decoder) decode(object value, noun string, fields any) error {
	if !object.isObject() {
		return object.errorf("%s must be a JSON object, not %s", noun, object.describeKind())
	}
	return d.decodeObject(object, "", reflect.ValueOf(fields).Elem())
}

// decodeObject decodes an object whose fields have paths that start with prefix.
func (d *decoder) decodeObject(object value, prefix string, target reflect.Value) error {
	fields := listFields(target.Type())
	given := make([]value, len(fields))
	for name, v := range object.members() {
		i := slices.IndexFunc(fields, func(f field) bool { return strings.EqualFold(f.name, name) })
		if i < 0 && d.ignoresUnknown {
			continue
		}
		if i < 0 {
			return v.errorf("unknown field %.100q", prefix+name)
		}
		path, into := prefix+fields[i].name, target.FieldByIndex(fields[i].index)
		var err error
		switch {
		case given[i].text != nil:
			err = d.decodeRepeated(given[i], v, path, into)
		case v.isNull() && d.omitsNull != nil && d.omitsNull(fields[i].name):
			// The field stays unset, but its null still conflicts with a later value.
		default:
			err = d.decodeValue(v, path, into)
		}
		if err != nil {
			return err
		}
		given[i] = v
	}
	return nil
}

// decodeRepeated handles a field that target already holds from earlier. Another spelling of the same
// value is accepted, such as 5 and "5" for an amount.
func (d *decoder) decodeRepeated(earlier, v value, path string, target reflect.Value) error {
	if bytes.Equal(earlier.text, v.text) {
		return nil
	}
	if !earlier.isNull() && !v.isNull() {
		again := reflect.New(target.Type()).Elem()
		if err := d.decodeValue(v, path, again); err != nil {
			return err
		}
		if isSameValue(target.Interface(), again.Interface()) {
			target.Set(again)
			return nil
		}
	}
	return v.errorf("duplicate field %q with a different value", path)
}

// isSameValue reports whether two decoded values of one type are equal.
func isSameValue(a, b any) bool {
	switch a := a.(type) {
	case json.RawMessage:
		return isSameText(a, b.(json.RawMessage))
	case value:
		return isSameText(a.text, b.(value).text)
	}
	return reflect.DeepEqual(a, b)
}

// isSameText reports whether two JSON texts differ at most in the white space between their tokens.
func isSameText(a, b []byte) bool {
	var left, right bytes.Buffer
	return json.Compact(&left, a) == nil && json.Compact(&right, b) == nil && bytes.Equal(left.Bytes(), right.Bytes())
}

func (d *decoder) decodeValue(v value, path string, target reflect.Value) error {
	pointer := target.Addr().Interface()
	switch into := pointer.(type) {
	case *value:
		*into = v
		return nil
	case *json.RawMessage:
		*into = bytes.Clone(v.text)
		return nil
	case json.Unmarshaler, encoding.TextUnmarshaler, *[]byte:
		return decodeScalar(v, path, target)
	}
	switch kind := target.Kind(); {
	case v.isNull():
		return nil
	case kind == reflect.Pointer:
		target.Set(reflect.New(target.Type().Elem()))
		return d.decodeValue(v, path, target.Elem())
	case kind == reflect.Struct && v.isObject():
		return d.decodeObject(v, path+".", target)
	case kind == reflect.Slice && v.isArray():
		return d.decodeArray(v, path, target)
	}
	return decodeScalar(v, path, target)
}

func (d *decoder) decodeArray(array value, path string, target reflect.Value) error {
	for element := range array.elements() {
		i := target.Len()
		if d.maxElements > 0 && i == d.maxElements {
			return element.errorf("%s has more than %d elements", path, d.maxElements)
		}
		target.Grow(1)
		target.SetLen(i + 1)
		if err := d.decodeValue(element, path+"["+strconv.Itoa(i)+"]", target.Index(i)); err != nil {
			return err
		}
	}
	return nil
}

func decodeScalar(v value, path string, target reflect.Value) error {
	content, err := v.unquote()
	if err != nil {
		return v.errorf("%s has half of a surrogate pair, which UTF-8 cannot encode", path)
	}
	pointer := target.Addr().Interface()
	if text, ok := pointer.(*string); ok && v.isString() {
		*text = content
		return nil
	}
	if json.Unmarshal(v.text, pointer) == nil {
		return nil
	}
	return v.errorf("%s must be %s, not %s", path, describeType(target.Type()), v.describeFor(target.Type()))
}

// describeType returns the JSON that a field of type t requires.
func describeType(t reflect.Type) string {
	if scalar, ok := reflect.New(t).Interface().(Scalar); ok {
		return scalar.DescribeJSON()
	}
	switch t.Kind() {
	case reflect.String:
		return "a string"
	case reflect.Bool:
		return "a boolean (true or false)"
	case reflect.Int, reflect.Int64:
		return "an integer"
	case reflect.Uint64:
		return "a non-negative integer"
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return "a string in base64"
		}
		return "an array"
	}
	return "an object"
}

func (v value) describeKind() string {
	switch v.text[0] {
	case '{':
		return "an object"
	case '[':
		return "an array"
	case '"':
		return "a string"
	case 't', 'f', 'n':
		return string(v.text)
	}
	return "a number"
}

// describeFor describes a value that does not fit type t. It quotes only what was meant as a number, a
// condition or a boolean, because anything else may be personal data.
func (v value) describeFor(t reflect.Type) string {
	kind := v.describeKind()
	wanted := describeType(t)
	isContent := slices.Contains([]string{"a string", "a string in base64", "an array", "an object"}, wanted)
	switch {
	case v.isString() && t == reflect.TypeFor[[]byte]():
		return "other text"
	case !isContent && (kind == "a string" || kind == "a number"):
		return fmt.Sprintf("the %s %.50s", strings.TrimPrefix(kind, "a "), v.text)
	}
	return kind
}

// A field is a struct field that has a name in JSON.
type field struct {
	name  string
	index []int
}

var fieldsByType sync.Map // from reflect.Type to []field

// listFields returns the tagged fields of a struct, including those of embedded structs.
func listFields(t reflect.Type) []field {
	if cached, ok := fieldsByType.Load(t); ok {
		return cached.([]field)
	}
	var fields []field
	for _, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name != "" {
			fields = append(fields, field{name, f.Index})
		}
	}
	fieldsByType.Store(t, fields)
	return fields
}
