package datafile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

// This file reads JSON documents that wrap their records in a list, such as {"Records": [...]}. A
// document is streamed, so only its single records and other fields are limited in size.

// readDocument emits the records of the document whose opening brace was just consumed.
func (r *reader) readDocument(s *objectScanner) error {
	line := s.ended + 1
	lists, err := r.readFields(s, r.List)
	switch {
	case err != nil:
		return err
	case lists == 0:
		return fmt.Errorf("line %d: the document has no list %q; check --records", line, r.List)
	case lists > 1:
		return fmt.Errorf("line %d: the document has %d lists named %q; rename all but one", line, lists, r.List)
	}
	return nil
}

// readFields reads the rest of an object, and emits the records of the lists at path. It returns the
// number of those lists.
func (r *reader) readFields(s *objectScanner, path string) (lists int, _ error) {
	if next, _ := s.peekToken(); next == '}' { // after an error, scanName fails too
		_, err := s.readByte()
		return 0, err
	}
	for {
		name, err := s.scanName()
		if err != nil {
			return 0, err
		}
		found, err := r.readField(s, name, path)
		if err != nil {
			return 0, err
		}
		lists += found
		if s.last == '}' {
			return lists, nil
		}
	}
}

// readField reads a field's value and the comma or brace after it. It returns the number of lists at
// path that the field holds.
func (r *reader) readField(s *objectScanner, name, path string) (lists int, _ error) {
	first, err := s.peekToken()
	if err != nil {
		return 0, err
	}
	innerPath, isOnPath := cutField(path, name)
	switch {
	case isOnPath && innerPath == "":
		lists = 1
		err = r.readList(s)
	case isOnPath && first == '{':
		s.skipText("{")
		lists, err = r.readFields(s, innerPath)
	default:
		r.notef("line %d: skipped the fields outside the list %q, such as %s", s.ended+1, r.List, quoteExcerpt(name))
		_, err = s.scanValue(",}")
		return 0, err
	}
	if err != nil {
		return 0, err
	}
	return lists, s.expectToken(",}", "a comma or }")
}

// cutField reports whether a dotted path starts with a field's name, and returns the rest of the path.
// The name may itself have dots.
func cutField(path, name string) (rest string, isOnPath bool) {
	for i := range path {
		if path[i] == '.' && i+1 < len(path) && sameName(name, path[:i]) {
			return path[i+1:], true
		}
	}
	return "", sameName(name, path)
}

// readList emits the objects of the array that comes next.
func (r *reader) readList(s *objectScanner) error {
	if err := s.expectToken("[", fmt.Sprintf("a list in the field %q", r.List)); err != nil {
		return err
	}
	if next, _ := s.peekToken(); next == ']' { // after an error, expectToken fails too
		_, err := s.readByte()
		return err
	}
	for s.last != ']' {
		if err := s.expectToken("{", "a JSON object"); err != nil {
			return err
		}
		if err := r.emitNextObject(s, true); err != nil {
			return err
		}
		if err := s.expectToken(",]", "a comma or ]"); err != nil {
			return err
		}
	}
	return nil
}

// readDocumentByte is readByte within a document, where the file must not end.
func (s *objectScanner) readDocumentByte() (byte, error) {
	c, err := s.readByte()
	if errors.Is(err, io.EOF) {
		return 0, fmt.Errorf("line %d: the file ends within its document", s.ended+1)
	}
	return c, err
}

// peekToken skips white space, and returns the next byte without consuming it.
func (s *objectScanner) peekToken() (byte, error) {
	for {
		next, _ := s.in.Peek(1) // readDocumentByte reports the error
		if len(next) == 1 && !isJSONSpace(next[0]) {
			return next[0], nil
		}
		if _, err := s.readDocumentByte(); err != nil {
			return 0, err
		}
	}
}

// expectToken consumes the next byte after white space, which must be one of tokens.
func (s *objectScanner) expectToken(tokens, expected string) error {
	next, err := s.peekToken()
	if err != nil {
		return err
	}
	if strings.IndexByte(tokens, next) < 0 {
		return s.unexpectedError(expected)
	}
	_, err = s.readByte()
	return err
}

// unexpectedError returns the error for the text that comes next.
func (s *objectScanner) unexpectedError(expected string) error {
	rest, _, _ := s.in.ReadLine() // for the message only
	return fmt.Errorf("line %d: found %s, expected %s", s.ended+1, quoteExcerpt(string(rest)), expected)
}

// scanName returns the name of the next field, and consumes the colon after it.
func (s *objectScanner) scanName() (name string, _ error) {
	next, err := s.peekToken()
	if err != nil {
		return "", err
	}
	if next == '}' {
		return "", fmt.Errorf("line %d: JSON allows no comma before }", s.ended+1)
	}
	if next != '"' {
		return "", s.unexpectedError("the name of a field")
	}
	quoted, err := s.scanValue(":")
	if err != nil {
		return "", err
	}
	err = json.Unmarshal(quoted, &name)
	return name, err
}

// scanValue returns the next JSON value, and consumes the byte after it, which is one of ends.
func (s *objectScanner) scanValue(ends string) ([]byte, error) {
	if _, err := s.peekToken(); err != nil {
		return nil, err
	}
	line := s.ended + 1
	s.text = s.text[:0]
	var within nesting
	for len(s.text) < MaxRecordBytes {
		c, err := s.readDocumentByte()
		if err != nil {
			return nil, err
		}
		isEnd := within.depth == 0 && !within.isQuoted && strings.IndexByte(ends, c) >= 0
		if isEnd && !json.Valid(s.text) {
			return nil, fmt.Errorf("line %d: %s is not JSON", line, quoteExcerpt(string(s.text)))
		}
		if isEnd {
			return s.text, nil
		}
		within.advance(c)
		s.text = appendToRecord(s.text, c)
	}
	return nil, fmt.Errorf("line %d: a field outside the list has more than %d MiB; check --records", line, MaxRecordBytes>>20)
}

// maxListDepth limits the levels of a document that are searched for lists.
const maxListDepth = 4

// A wrappedList is a list of objects in a document.
type wrappedList struct {
	path  string
	first gjson.Result
}

// findLists returns the lists of objects within an object, which may be truncated.
func findLists(object gjson.Result, prefix string, depth int) (lists []wrappedList) {
	for name, value := range object.ForEach {
		switch {
		case value.IsArray() && value.Get("0").IsObject():
			lists = append(lists, wrappedList{path: prefix + name.Str, first: value.Get("0")})
		case value.IsObject() && depth < maxListDepth:
			lists = append(lists, findLists(value, prefix+name.Str+".", depth+1)...)
		}
	}
	return lists
}

// shellWord matches text that a shell passes on unchanged.
var shellWord = lazy.Regexp(`^[\w.@:/-]{1,80}$`)

// suggestList returns advice that names the lists of objects in a document, or "" if it has none. It
// prefers the lists whose objects have the fields of the key.
func (r *reader) suggestList(document []byte) string {
	lists := findLists(gjson.ParseBytes(document), "", 1)
	if len(lists) == 0 {
		return ""
	}
	if slices.ContainsFunc(lists, r.hasKeyFields) {
		lists = slices.DeleteFunc(lists, func(l wrappedList) bool { return !r.hasKeyFields(l) })
	}
	var flags tally
	for _, l := range lists {
		if shellWord().MatchString(l.path) {
			flags.add("--records " + l.path)
		} else {
			flags.add("--records " + quoteExcerpt(l.path))
		}
	}
	if flags.count > 1 {
		return fmt.Sprintf("to import the objects of a list in the document, use one of %s", flags)
	}
	return fmt.Sprintf("to import the objects of the list in the document, use %s", flags)
}

// hasKeyFields reports whether the first object of a list has all fields that the key template needs.
func (r *reader) hasKeyFields(l wrappedList) bool {
	for _, name := range r.wantedColumns() {
		if _, matches := findField(l.first, name); matches == 0 {
			return false
		}
	}
	return true
}
