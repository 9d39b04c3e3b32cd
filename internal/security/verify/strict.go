package verify

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// MaxProofPageBytes limits a proof that spans many segments or a whole page.
const MaxProofPageBytes = 64 << 20

// decodeStrict decodes a JSON document into the struct that to points to, rejecting unknown and
// duplicate fields. A verifier that ignored unknown fields could miss one that makes the proof
// incomplete. Missing and null fields are left unchanged.
//
// The struct may contain tagged fields of struct, pointer, slice, string, bool and uint64 types,
// and must not be recursive. Decoding takes one pass and copies no string separately. With
// encoding/json, decoding would cost several times as much as verifying the proof.
func decodeStrict(data []byte, to any) error {
	if len(data) > MaxProofPageBytes {
		return fmt.Errorf("document has %d bytes, want at most %d", len(data), MaxProofPageBytes)
	}
	return (&strictDecoder{rest: string(data)}).decodeDocument(to)
}

// decodeExact is like decodeStrict for a document that people may also read with other parsers. It
// rejects null and lone surrogates, and leaves the limit on its size to the caller.
func decodeExact(document string, to any) error {
	return (&strictDecoder{rest: document, exact: true}).decodeDocument(to)
}

func (d *strictDecoder) decodeDocument(to any) error {
	if !utf8.ValidString(d.rest) {
		return errors.New("invalid UTF-8")
	}
	d.fields = make(map[reflect.Type][]taggedField)
	if err := d.decodeValue(reflect.ValueOf(to).Elem()); err != nil {
		return err
	}
	d.skipSpace()
	if d.rest != "" {
		return errors.New("unexpected data after the document")
	}
	return nil
}

// sliceBytes is the initial size of a decoded slice, which suffices for the hashes of a typical
// path.
const sliceBytes = 384

// maxItems limits the array elements of a document, which take far more memory than their text can.
// The largest valid documents have about three million.
const maxItems = 4 << 20

// A strictDecoder holds the state of decodeStrict.
type strictDecoder struct {
	rest   string // the unread input
	exact  bool   // see decodeExact
	items  int    // array elements so far
	fields map[reflect.Type][]taggedField
}

// A taggedField is a struct field, possibly of an embedded struct, that has a JSON name.
type taggedField struct {
	name  string
	index []int
}

func (d *strictDecoder) skipSpace() {
	for d.rest != "" && (d.rest[0] == ' ' || d.rest[0] == '\n' || d.rest[0] == '\t' || d.rest[0] == '\r') {
		d.rest = d.rest[1:]
	}
}

// consume skips token if it is next, and reports whether it was.
func (d *strictDecoder) consume(token string) (ok bool) {
	d.skipSpace()
	d.rest, ok = strings.CutPrefix(d.rest, token)
	return ok
}

func (d *strictDecoder) unexpected(want string) error {
	return fmt.Errorf("expected %s, got %.20q", want, d.rest)
}

// decodeValue decodes the next value into v.
func (d *strictDecoder) decodeValue(v reflect.Value) error {
	if !d.exact && d.consume("null") {
		return nil
	}
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		return d.decodeValue(v.Elem())
	case reflect.Struct:
		return d.decodeObject(v)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 0, 0)) // an empty array differs from a missing one
		return d.decodeItems("[", "]", func() error {
			d.items++
			if d.items > maxItems {
				return fmt.Errorf("document has more than %d array elements", maxItems)
			}
			if v.Len() == v.Cap() {
				v.Grow(max(1, sliceBytes/int(v.Type().Elem().Size())))
			}
			v.SetLen(v.Len() + 1)
			return d.decodeValue(v.Index(v.Len() - 1))
		})
	case reflect.String:
		s, err := d.readString()
		v.SetString(s)
		return err
	case reflect.Bool:
		v.SetBool(d.consume("true"))
		if !v.Bool() && !d.consume("false") {
			return d.unexpected("true or false")
		}
		return nil
	}
	n, err := d.readUint()
	v.SetUint(n)
	return err
}

// decodeItems calls item for each comma-separated item between two delimiters.
func (d *strictDecoder) decodeItems(open, end string, item func() error) error {
	if !d.consume(open) {
		return d.unexpected(open)
	}
	for first := true; !d.consume(end); first = false {
		if !first && !d.consume(",") {
			return d.unexpected("a comma or " + end)
		}
		if err := item(); err != nil {
			return err
		}
	}
	return nil
}

// decodeObject decodes an object into v, a struct with at most 64 tagged fields.
func (d *strictDecoder) decodeObject(v reflect.Value) error {
	fields, seen := d.fieldsOf(v.Type()), uint64(0)
	return d.decodeItems("{", "}", func() error {
		name, err := d.readString()
		if err != nil {
			return err
		}
		i := slices.IndexFunc(fields, func(f taggedField) bool { return f.name == name })
		if i < 0 || seen&(1<<i) != 0 {
			return fmt.Errorf("unknown or duplicate field %.40q", name)
		}
		seen |= 1 << i
		if !d.consume(":") {
			return d.unexpected("a colon")
		}
		return d.decodeValue(v.FieldByIndex(fields[i].index))
	})
}

func (d *strictDecoder) fieldsOf(t reflect.Type) []taggedField {
	fields, ok := d.fields[t]
	if !ok {
		fields = appendTaggedFields(make([]taggedField, 0, t.NumField()), t, nil)
		d.fields[t] = fields
	}
	return fields
}

// appendTaggedFields appends the fields of t, a struct that is embedded at index parent. It costs a
// fraction of reflect.VisibleFields, because no name may be shadowed.
func appendTaggedFields(fields []taggedField, t reflect.Type, parent []int) []taggedField {
	for i := range t.NumField() {
		f := t.Field(i)
		if parent != nil {
			f.Index = slices.Concat(parent, f.Index)
		}
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" {
			fields = append(fields, taggedField{name, f.Index})
		} else if f.Anonymous {
			fields = appendTaggedFields(fields, f.Type, f.Index)
		}
	}
	return fields
}

// readString reads a string. Unless it has escapes, the result shares memory with the input.
func (d *strictDecoder) readString() (string, error) {
	d.skipSpace()
	in := d.rest
	if !strings.HasPrefix(in, `"`) {
		return "", d.unexpected("a string")
	}
	if n := strings.IndexByte(in[1:], '"'); n >= 0 && isUnescaped(in[1:1+n]) {
		d.rest = in[n+2:]
		return in[1 : 1+n], nil
	}
	for i := 1; i < len(in) && in[i] >= ' '; i++ {
		switch in[i] {
		case '\\':
			i++
		case '"':
			d.rest = in[i+1:]
			var s string
			if err := json.Unmarshal([]byte(in[:i+1]), &s); err != nil {
				return s, err
			}
			if d.exact && strings.ContainsRune(s, utf8.RuneError) && hasLoneSurrogate(in[:i]) {
				return s, errors.New("a string contains a lone surrogate")
			}
			return s, nil
		}
	}
	return "", errors.New("a string is not terminated, or contains a control character")
}

// hasLoneSurrogate reports whether the text of a valid JSON string escapes half of a UTF-16 pair.
func hasLoneSurrogate(text string) bool {
	expectsLow := false
	for i := 0; i < len(text); i++ {
		var unit uint64
		if text[i] == '\\' {
			i++
			if text[i] == 'u' {
				unit, _ = strconv.ParseUint(text[i+1:i+5], 16, 16)
				i += 4
			}
		}
		if expectsLow != (unit&0xfc00 == 0xdc00) {
			return true
		}
		expectsLow = unit&0xfc00 == 0xd800
	}
	return expectsLow
}

// isUnescaped reports whether s has no backslash and no control character.
func isUnescaped(s string) bool {
	const ones = 0x0101010101010101
	rest := s
	for ; len(rest) >= 8; rest = rest[8:] {
		if w := binary.LittleEndian.Uint64([]byte(rest[:8])); (w-' '*ones)&^w&(0x80*ones) != 0 {
			return false // a byte is below ' '
		}
	}
	return !strings.ContainsFunc(rest, func(r rune) bool { return r < ' ' }) && !strings.Contains(s, `\`)
}

// readUint reads a number that is written with digits only.
func (d *strictDecoder) readUint() (uint64, error) {
	d.skipSpace()
	rest := strings.TrimLeft(d.rest, "0123456789")
	digits := d.rest[:len(d.rest)-len(rest)]
	n, err := strconv.ParseUint(digits, 10, 64)
	if err != nil || (len(digits) > 1 && digits[0] == '0') {
		return 0, d.unexpected("an unsigned 64-bit integer")
	}
	d.rest = rest
	return n, nil
}
