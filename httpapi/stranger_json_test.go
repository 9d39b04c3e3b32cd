package httpapi

// This file is the stranger's reading of "JSON" in docs/guides/proofs.md.

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"strconv"
	"unicode/utf8"
)

// strangerObject holds the members of a JSON object that have not been read
// yet. Those that are left at the end are unknown.
type strangerObject map[string]any

func strangerJSON(body []byte) strangerObject {
	strangerRequire(utf8.Valid(body) && json.Valid(body), "the answer is JSON")
	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber()
	o, ok := strangerDecode(d).(strangerObject)
	strangerRequire(ok, "the answer is an object")
	return o
}

// strangerDecode reads a value by tokens, because json.Unmarshal accepts a member that stands twice.
func strangerDecode(d *json.Decoder) any {
	next := func() json.Token {
		token, err := d.Token()
		strangerRequire(err == nil, "the answer is JSON")
		return token
	}
	switch token := next(); token {
	case json.Delim('{'):
		o := strangerObject{}
		for d.More() {
			name := next().(string)
			strangerRequire(!o.has(name), name+" stands once")
			o[name] = strangerDecode(d)
		}
		next()
		return o
	case json.Delim('['):
		var list []any
		for d.More() {
			list = append(list, strangerDecode(d))
		}
		next()
		return list
	default:
		return token
	}
}

func strangerTake[T any](o strangerObject, name string) T {
	v, ok := o[name].(T)
	strangerRequire(ok, name+" is there and has its type")
	delete(o, name)
	return v
}

func strangerList[T any](o strangerObject, name string) (list []T) {
	for _, item := range strangerTake[[]any](o, name) {
		v, ok := item.(T)
		strangerRequire(ok, "the items of "+name+" have their type")
		list = append(list, v)
	}
	return list
}

func (o strangerObject) has(name string) bool {
	_, ok := o[name]
	return ok
}

func (o strangerObject) done() { strangerRequire(len(o) == 0, "no member is unknown") }

func (o strangerObject) text(name string) string { return strangerTake[string](o, name) }

func (o strangerObject) number(name string) uint64 {
	return strangerDecimal(strangerTake[json.Number](o, name).String())
}

func (o strangerObject) hashes(name string) (hashes []strangerHash) {
	for _, text := range strangerList[string](o, name) {
		b, err := hex.DecodeString(text)
		strangerRequire(err == nil && len(b) == 32 && hex.EncodeToString(b) == text, "a hash is 64 lower-case hex digits")
		hashes = append(hashes, strangerHash(b))
	}
	return hashes
}

// key reads a key, start or end in either of its forms.
func (o strangerObject) key(name string) (key string, there bool) {
	switch encoded := name + "_b64"; {
	case o.has(encoded):
		strangerRequire(!o.has(name), name+" stands in one form")
		return string(strangerBase64(o.text(encoded))), true
	case o.has(name):
		return o.text(name), true
	}
	return "", false
}

func strangerBase64(text string) []byte {
	b, err := base64.StdEncoding.DecodeString(text)
	strangerRequire(err == nil && base64.StdEncoding.EncodeToString(b) == text, "base64 is canonical")
	return b
}

func strangerDecimal(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 64)
	strangerRequire(err == nil && strconv.FormatUint(n, 10) == text, "a number is an unsigned 64-bit integer")
	return n
}
