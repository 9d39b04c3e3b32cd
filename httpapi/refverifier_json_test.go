package httpapi

// This file implements the "JSON" section of docs/reference/format/verifier.md for the reference verifier.

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"strconv"
	"unicode/utf8"
)

// refObject holds the members of a JSON object that have not been read yet. Any that remain at the
// end are unknown.
type refObject map[string]any

func refJSON(body []byte) refObject {
	refRequire(utf8.Valid(body) && json.Valid(body), "the response is JSON")
	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber()
	o, ok := refDecode(d).(refObject)
	refRequire(ok, "the response is an object")
	return o
}

// refDecode decodes a value token by token, because json.Unmarshal accepts duplicate members.
func refDecode(d *json.Decoder) any {
	next := func() json.Token {
		token, err := d.Token()
		refRequire(err == nil, "the response is JSON")
		return token
	}
	switch token := next(); token {
	case json.Delim('{'):
		o := refObject{}
		for d.More() {
			name := next().(string)
			refRequire(!o.has(name), name+" appears once")
			o[name] = refDecode(d)
		}
		next()
		return o
	case json.Delim('['):
		var list []any
		for d.More() {
			list = append(list, refDecode(d))
		}
		next()
		return list
	default:
		return token
	}
}

func refTake[T any](o refObject, name string) T {
	v, ok := o[name].(T)
	refRequire(ok, name+" is present and has the right type")
	delete(o, name)
	return v
}

func refList[T any](o refObject, name string) (list []T) {
	for _, item := range refTake[[]any](o, name) {
		v, ok := item.(T)
		refRequire(ok, "the items of "+name+" have the right type")
		list = append(list, v)
	}
	return list
}

func (o refObject) has(name string) bool {
	_, ok := o[name]
	return ok
}

func (o refObject) requireEmpty() { refRequire(len(o) == 0, "no member is unknown") }

func (o refObject) text(name string) string { return refTake[string](o, name) }

func (o refObject) number(name string) uint64 {
	return refDecimal(refTake[json.Number](o, name).String())
}

func (o refObject) numbers(name string) (numbers []uint64) {
	for _, n := range refList[json.Number](o, name) {
		numbers = append(numbers, refDecimal(n.String()))
	}
	return numbers
}

func (o refObject) hashes(name string) (hashes []refHash) {
	for _, text := range refList[string](o, name) {
		b, err := hex.DecodeString(text)
		refRequire(err == nil && len(b) == 32 && hex.EncodeToString(b) == text, "a hash is 64 lower-case hex digits")
		hashes = append(hashes, refHash(b))
	}
	return hashes
}

// key reads a key, start or end member in either its plain or its base64 form.
func (o refObject) key(name string) (key string, there bool) {
	switch encoded := name + "_b64"; {
	case o.has(encoded):
		refRequire(!o.has(name), name+" appears in only one form")
		return string(refBase64(o.text(encoded))), true
	case o.has(name):
		return o.text(name), true
	}
	return "", false
}

func refBase64(text string) []byte {
	b, err := base64.StdEncoding.DecodeString(text)
	refRequire(err == nil && base64.StdEncoding.EncodeToString(b) == text, "base64 is canonical")
	return b
}

func refDecimal(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 64)
	refRequire(err == nil && strconv.FormatUint(n, 10) == text, "a number is an unsigned 64-bit integer")
	return n
}
