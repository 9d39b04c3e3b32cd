package transfer

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"sync"
)

const whiteSpace = " \t\r\n"

var errNoObject = errors.New("no JSON object")

var decoders = sync.Pool{New: func() any { return new(jsontext.Decoder) }}

// An object has the fields of a JSON object that are not null. Decoding into a struct would instead ignore
// the case of names, and merge a repeated field with the earlier one.
type object map[string]json.RawMessage

// decodeObject decodes each field by itself. A decoder limits the depth of its whole input, and a record is
// one level deeper than the deepest data that a client accepts. The fields may share memory with text.
func decodeObject(text []byte) (object, error) {
	s := objectScanner{rest: text}
	fields, err := s.readObject()
	if err != nil {
		return nil, err
	}

	if len(bytes.TrimLeft(s.rest, whiteSpace)) > 0 {
		return nil, errors.New("text after the object")
	}
	return fields, nil
}

// decodeObjects decodes a valid JSON value that should be an array. An element that is no object is nil.
func decodeObjects(value []byte) (elements []object, isArray bool) {
	s := objectScanner{rest: value}
	if !s.skip("[") {
		return nil, false
	}

	for !s.skip("]") {
		s.skip(",")
		fields, err := s.readObject()
		if err != nil {
			_, err = s.readValue()
		}
		if err != nil {
			return nil, false
		}
		elements = append(elements, fields)
	}
	return elements, true
}

// An objectScanner reads the punctuation of an object, and leaves names and values to the decoder.
type objectScanner struct{ rest []byte }

// skip skips a delimiter, and reports whether it came next.
func (s *objectScanner) skip(delimiter string) (isFound bool) {
	if len(s.rest) > 0 && s.rest[0] <= ' ' { // Records rarely have white space, and TrimLeft is slow to start.
		s.rest = bytes.TrimLeft(s.rest, whiteSpace)
	}
	s.rest, isFound = bytes.CutPrefix(s.rest, []byte(delimiter))
	return isFound
}

func (s *objectScanner) readObject() (object, error) {
	if !s.skip("{") {
		return nil, errNoObject
	}

	fields := object{}
	for isFirst := true; !s.skip("}"); isFirst = false {
		if !isFirst && !s.skip(",") {
			return nil, errNoObject
		}
		name, value, err := s.readField()
		if err != nil {
			return nil, err
		}
		fields[name] = value
		if string(value) == "null" {
			delete(fields, name)
		}
	}
	return fields, nil
}

func (s *objectScanner) readField() (name string, value json.RawMessage, _ error) {
	quoted, err := s.readValue()
	if err != nil {
		return "", nil, err
	}
	if quoted[0] != '"' || !s.skip(":") {
		return "", nil, errNoObject
	}
	if name, err = decodeString(quoted); err != nil {
		return "", nil, err
	}

	value, err = s.readValue()
	return name, value, err
}

func (s *objectScanner) readValue() (json.RawMessage, error) {
	if size := measurePlainString(s.rest); size > 0 {
		value := s.rest[:size:size]
		s.rest = s.rest[size:]
		return value, nil
	}

	decoder := decoders.Get().(*jsontext.Decoder)
	defer decoders.Put(decoder)
	decoder.Reset(bytes.NewBuffer(s.rest), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	value, err := decoder.ReadValue()
	if err != nil {
		return nil, err
	}

	// The decoder's result is valid only until its next use.
	end := int(decoder.InputOffset())
	own := s.rest[end-len(value) : end : end]
	s.rest = s.rest[end:]
	return own, nil
}

// measurePlainString returns the size, with its quotes, of the string of unescaped ASCII that starts text, or
// 0. Most names and values of a record are such strings, and a decoder would take most of an audit's time.
func measurePlainString(text []byte) int {
	if len(text) == 0 || text[0] != '"' {
		return 0
	}
	for i, c := range text[1:] {
		switch {
		case c == '"':
			return i + 2
		case c == '\\' || c < ' ' || c > '~':
			return 0
		}
	}
	return 0
}

// decodeString decodes a valid JSON value that should be a string.
func decodeString(value []byte) (string, error) {
	if size := measurePlainString(value); size > 0 {
		return string(value[1 : size-1]), nil
	}
	var text string
	err := json.Unmarshal(value, &text)
	return text, err
}
