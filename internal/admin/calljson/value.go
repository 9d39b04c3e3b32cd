package calljson

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"iter"
	"sync"
	"unicode/utf8"
)

const whiteSpace = " \t\r\n"

// A value is a syntactically valid JSON value in a user's input.
type value struct {
	text []byte
	line int // on which text starts, from 1
}

func (v value) isNull() bool   { return v.text[0] == 'n' }
func (v value) isString() bool { return v.text[0] == '"' }
func (v value) isArray() bool  { return v.text[0] == '[' }
func (v value) isObject() bool { return v.text[0] == '{' }

// unquote returns the content of a string, or "" for any other value. It fails for half of a surrogate
// pair, whose replacement with U+FFFD would make different keys the same one.
func (v value) unquote() (string, error) {
	if !v.isString() {
		return "", nil
	}
	if !bytes.ContainsRune(v.text, '\\') {
		return string(v.text[1 : len(v.text)-1]), nil
	}
	content, err := jsontext.AppendUnquote(nil, v.text)
	return string(content), err
}

// syntaxOnly accepts what a user's own document may contain: repeated names, and half of a surrogate pair.
var syntaxOnly = json.JoinOptions(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))

// A scanner reads the tokens of a text without copying it.
type scanner struct {
	jsontext.Decoder
	source bytes.Buffer
}

// scanners saves several allocations for each object.
var scanners = sync.Pool{New: func() any { return new(scanner) }}

// openScanner returns a scanner that the caller must close.
func openScanner(text []byte) *scanner {
	s := scanners.Get().(*scanner)
	s.load(text)
	return s
}

func (s *scanner) load(text []byte) {
	s.source = *bytes.NewBuffer(text)
	s.Reset(&s.source, syntaxOnly)
}

func (s *scanner) close() {
	s.load(nil) // The pool must not keep a request alive.
	scanners.Put(s)
}

// elements yields the elements of an array, or alternately the names and values of an object.
func (v value) elements() iter.Seq[value] {
	return func(yield func(value) bool) {
		s := openScanner(v.text)
		defer s.close()
		_, _ = s.ReadToken() // v is valid, so this is its bracket.

		in := input{rest: v.text, line: v.line}
		for s.PeekKind() != ']' && s.PeekKind() != '}' {
			text, _ := s.ReadValue()
			start := int(s.InputOffset()) - len(text)
			consumed := len(v.text) - len(in.rest)
			in.take(start - consumed) // separators and white space
			if !yield(in.take(len(text))) {
				return
			}
		}
	}
}

// members yields the names and values of an object in order, including repeated names.
func (v value) members() iter.Seq2[string, value] {
	return func(yield func(string, value) bool) {
		name, isName := "", true
		for element := range v.elements() {
			if isName {
				name, _ = element.unquote() // A name with U+FFFD matches no field.
			} else if !yield(name, element) {
				return
			}
			isName = !isName
		}
	}
}

// An input is the unread part of a text.
type input struct {
	rest []byte
	line int // on which rest starts
}

// skipSpace consumes white space, and reports whether text remains.
func (in *input) skipSpace() bool {
	in.take(len(in.rest) - len(bytes.TrimLeft(in.rest, whiteSpace)))
	return len(in.rest) > 0
}

func (in *input) take(length int) value {
	v := value{text: in.rest[:length], line: in.line}
	in.rest = in.rest[length:]
	in.line += bytes.Count(v.text, []byte("\n"))
	return v
}

// readValue checks the syntax of the value at the start of the input, and consumes that value. The
// caller must skip white space first. An error names the value's first line, because the mistake may
// precede its symptom, as with a missing brace.
func (in *input) readValue() (value, error) {
	s := openScanner(in.rest)
	defer s.close()
	text, err := s.ReadValue()
	if err == nil {
		return in.take(len(text)), nil
	}

	syntax, ok := errors.AsType[*jsontext.SyntacticError](err)
	if !ok || errors.Is(err, io.ErrUnexpectedEOF) {
		return value{}, locateError(in.line, errUnfinished)
	}
	accepted, rest := in.rest[:syntax.ByteOffset], in.rest[syntax.ByteOffset:]
	mistake := &lineError{in.line + bytes.Count(accepted, []byte("\n")), describeSyntaxError(accepted, rest)}
	return value{}, locateError(in.line, mistake)
}

// findInvalidUTF8 returns the number of the first line that is not valid UTF-8, or 0.
func findInvalidUTF8(text []byte) int {
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if !utf8.Valid(line) {
			return number
		}
	}
	return 0
}

// A lineError is a mistake on a known line. Its text omits the line, which locateError adds.
type lineError struct {
	line int
	err  error
}

func (e *lineError) Error() string { return e.err.Error() }
func (e *lineError) Unwrap() error { return e.err }

func (v value) errorf(format string, args ...any) error {
	return &lineError{v.line, fmt.Errorf(format, args...)}
}

// locateError starts err with the first line of the invalid object, and adds the line of the mistake if
// that is another one.
func locateError(firstLine int, err error) error {
	if mistake, ok := errors.AsType[*lineError](err); ok && mistake.line != firstLine {
		return fmt.Errorf("line %d: %w on line %d", firstLine, err, mistake.line)
	}
	return fmt.Errorf("line %d: %w", firstLine, err)
}
