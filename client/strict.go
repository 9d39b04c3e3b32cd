package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"
)

// shape is which members the objects of a document have; nil for what has none. What stands in an array has the shape of the array.
type shape map[string]shape

// maxAnswerBytes bounds a proof of many segments, or of a whole page.
const maxAnswerBytes = 64 << 20

// decodeStrict reads a document in which every member is known, and stands once. A checker that passed over what it does not know could
// miss what makes a proof incomplete. Members that are missing are left as they are.
func decodeStrict(data []byte, s shape, to any) error {
	if len(data) > maxAnswerBytes {
		return fmt.Errorf("it has %d bytes, want at most %d", len(data), maxAnswerBytes)
	}
	if !utf8.Valid(data) {
		return errors.New("it is no UTF-8")
	}
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	if err := s.check(d, 0); err != nil {
		return err
	}
	if _, err := d.Token(); err != io.EOF { //nolint:errorlint // Token returns it as it is
		return errors.New("something follows it")
	}
	return json.Unmarshal(data, to)
}

// maxDepth is more than any of the shapes has.
const maxDepth = 8

// check reads one value.
func (s shape) check(d *json.Decoder, depth int) error {
	t, err := d.Token()
	if err != nil {
		return err
	}
	open, isDelim := t.(json.Delim)
	if !isDelim {
		return nil
	}
	if depth == maxDepth || open == '{' && s == nil {
		return fmt.Errorf("there is a %v where none belongs", open)
	}
	seen := make(map[string]bool)
	for d.More() {
		within := s
		if open == '{' {
			t, err := d.Token()
			if err != nil {
				return err
			}
			name, _ := t.(string)
			known := false
			if within, known = s[name]; !known || seen[name] {
				return fmt.Errorf("the member %.40q is not known, or stands twice", name)
			}
			seen[name] = true
		}
		if err := within.check(d, depth+1); err != nil {
			return err
		}
	}
	_, err = d.Token()
	return err
}
