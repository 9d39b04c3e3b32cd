package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"
)

// A shape lists the allowed fields of a JSON object and their shapes. A nil shape allows no object.
// The elements of an array have the array's shape.
type shape map[string]shape

// maxProofPageBytes limits a proof that spans many segments or a whole page.
const maxProofPageBytes = 64 << 20

// decodeStrict decodes a JSON document, rejecting unknown and duplicate fields. A verifier that
// ignored unknown fields could miss one that makes the proof incomplete. Missing fields are left
// unchanged.
func decodeStrict(data []byte, s shape, to any) error {
	if len(data) > maxProofPageBytes {
		return fmt.Errorf("document has %d bytes, want at most %d", len(data), maxProofPageBytes)
	}
	if !utf8.Valid(data) {
		return errors.New("invalid UTF-8")
	}
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	if err := s.checkValue(d, 0); err != nil {
		return err
	}
	if _, err := d.Token(); err != io.EOF { //nolint:errorlint // Token returns it as it is
		return errors.New("unexpected data after the document")
	}
	return json.Unmarshal(data, to)
}

// maxDepth exceeds the depth of every shape.
const maxDepth = 8

// checkValue reads one JSON value and checks it against s.
func (s shape) checkValue(d *json.Decoder, depth int) error {
	t, err := d.Token()
	if err != nil {
		return err
	}
	open, isDelim := t.(json.Delim)
	if !isDelim {
		return nil
	}
	if depth == maxDepth || open == '{' && s == nil {
		return fmt.Errorf("unexpected %v", open)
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
				return fmt.Errorf("unknown or duplicate field %.40q", name)
			}
			seen[name] = true
		}
		if err := within.checkValue(d, depth+1); err != nil {
			return err
		}
	}
	_, err = d.Token()
	return err
}
