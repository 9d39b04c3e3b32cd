package datafile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/tidwall/gjson"
)

// objectScanner splits JSON into top-level objects. Unlike json.Decoder, it tracks line numbers and
// limits object size.
type objectScanner struct {
	lineReader
	text    []byte
	compact bytes.Buffer
}

// readJSON reads a sequence of objects and arrays of objects, which covers NDJSON and jq output. The
// objects are the records, or with List, the documents that hold them.
func (r *reader) readJSON() error {
	s := &objectScanner{lineReader: lineReader{in: r.in}}
	inArray, before := false, byte(0) // before is the previous token; '{' represents a whole object
	for {
		c, err := s.readByte()
		line := s.ended + 1
		switch {
		case errors.Is(err, io.EOF) && inArray:
			return fmt.Errorf("line %d: the file ends within its array", line)
		case errors.Is(err, io.EOF):
			r.noteWholeDocument()
			return nil
		case err != nil:
			return err
		case isJSONSpace(c):
			continue
		case c == byteOrderMark[0] && !inArray && s.skipText(byteOrderMark[1:]): // the start of a joined file
			continue
		case c == '{' && inArray && before == '{':
			return fmt.Errorf("line %d: a comma is missing between two objects", line)
		case c == '{' && r.List != "":
			if err := r.readDocument(s); err != nil {
				return err
			}
		case c == '{':
			if err := r.readRecord(s, inArray); err != nil {
				return err
			}
		case c == ']' && before == ',':
			return fmt.Errorf("line %d: JSON allows no comma before ]", line)
		case c == '[' && !inArray, c == ']' && inArray:
			inArray = !inArray
		case c != ',' || !inArray || before != '{':
			rest, _, _ := r.in.ReadLine() // for the message only
			return fmt.Errorf("line %d: found %s, expected a JSON object", line, quoteExcerpt(string(append([]byte{c}, rest...))))
		}
		before = c
	}
}

func isJSONSpace(c byte) bool { return c == ' ' || c == '\t' || c == '\r' || c == '\n' }

// readRecord emits the object whose opening brace was just consumed. If the file's first object fails and
// holds a list of objects, the error names that list.
func (r *reader) readRecord(s *objectScanner, inArray bool) error {
	isFirst := r.rows == 0
	err := r.emitNextObject(s, inArray)
	if !isFirst {
		return err
	}
	r.listAdvice = r.suggestList(s.text)
	r.isWrapper = r.listAdvice != "" && len(gjson.ParseBytes(s.text).Map()) == 1
	if err != nil && r.listAdvice != "" {
		return fmt.Errorf("%w; %s", err, r.listAdvice)
	}
	return err
}

// emitNextObject scans and emits the object whose opening brace was just consumed.
func (r *reader) emitNextObject(s *objectScanner, inArray bool) error {
	line := s.ended + 1
	object, err := s.scanObject(inArray)
	if err != nil {
		return fmt.Errorf("line %d: %w", line, err)
	}
	return r.emitObject(object, object, line)
}

// noteWholeDocument reports documents that became records although they hold a list. A key that
// names no field fits any object, so no error has shown which objects were meant.
func (r *reader) noteWholeDocument() {
	isKeyPositional := r.Key != nil && r.Key.requiredFields() == nil
	switch {
	case !isKeyPositional || r.listAdvice == "":
		// The records are the objects that were meant.
	case r.rows == 1:
		r.notef("the whole file is one record; %s", r.listAdvice)
	case r.isWrapper:
		r.notef("each whole document is one record; %s", r.listAdvice)
	}
}

// skipText consumes text if it is next, and reports whether it was.
func (s *objectScanner) skipText(text string) bool {
	if next, _ := s.in.Peek(len(text)); string(next) != text { // the caller fails in any case
		return false
	}
	_, _ = s.in.Discard(len(text)) // it is buffered
	return true
}

// nesting tracks the position within JSON text that is read byte by byte.
type nesting struct {
	depth     int // of open objects and arrays
	isQuoted  bool
	isEscaped bool
}

func (n *nesting) advance(c byte) {
	switch {
	case n.isEscaped:
		n.isEscaped = false
	case c == '"':
		n.isQuoted = !n.isQuoted
	case n.isQuoted:
		n.isEscaped = c == '\\'
	case c == '{' || c == '[':
		n.depth++
	case c == '}' || c == ']':
		n.depth--
	}
}

// scanObject reads the rest of the object whose opening brace was just consumed. An NDJSON line is
// returned unchanged; other objects are compacted.
func (s *objectScanner) scanObject(inArray bool) ([]byte, error) {
	s.text = append(s.text[:0], '{')
	began := s.ended
	within := nesting{depth: 1}
	for within.depth > 0 {
		c, err := s.readByte()
		if errors.Is(err, io.EOF) {
			break // Compact reports the error
		}
		s.text = appendToRecord(s.text, c)
		switch {
		case err != nil:
			return nil, err
		case len(s.text) > MaxRecordBytes:
			return nil, fmt.Errorf("the object has more than %d MiB; is a brace or a quote not closed?", MaxRecordBytes>>20)
		}
		within.advance(c)
	}
	s.compact.Reset()
	if err := json.Compact(&s.compact, s.text); err != nil {
		return nil, fmt.Errorf("%s is not JSON: %w", quoteExcerpt(string(s.text)), err)
	}
	if inArray || s.ended > began {
		return s.compact.Bytes(), nil
	}
	return s.text, nil
}

// appendField appends a string field to an unclosed object.
func appendField(b []byte, name, text string) []byte { return appendString(appendName(b, name), text) }

// appendName starts a field of an open JSON object.
func appendName(b []byte, name string) []byte {
	if b[len(b)-1] != '{' {
		b = append(b, ',')
	}
	return append(appendString(b, name), ':')
}

// appendString appends a JSON string. Its escaping must never change, or a repeated import would
// produce values that differ from those it wrote.
func appendString(b []byte, text string) []byte {
	b = append(b, '"')
	for _, c := range []byte(text) {
		switch {
		case c == '"' || c == '\\':
			b = append(b, '\\', c)
		case c >= ' ':
			b = append(b, c)
		case c == '\n':
			b = append(b, `\n`...)
		case c == '\r':
			b = append(b, `\r`...)
		case c == '\t':
			b = append(b, `\t`...)
		default:
			b = fmt.Appendf(b, `\u%04x`, c)
		}
	}
	return append(b, '"')
}
