package calljson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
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

// unquote returns the content of a string, or "" for any other value.
func (v value) unquote() (content string) {
	if !v.isString() {
		return ""
	}
	if !bytes.ContainsRune(v.text, '\\') {
		return string(v.text[1 : len(v.text)-1])
	}
	_ = json.Unmarshal(v.text, &content) // The string is valid.
	return content
}

// elements yields the elements of an array, or alternately the names and values of an object.
func (v value) elements() iter.Seq[value] {
	return func(yield func(value) bool) {
		in := input{rest: v.text[1 : len(v.text)-1], line: v.line}
		for in.skip(whiteSpace + ",:") {
			if !yield(in.take(measureValue(in.rest))) {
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
				name = element.unquote()
			} else if !yield(name, element) {
				return
			}
			isName = !isName
		}
	}
}

// measureValue returns the length of the valid JSON value with which text starts.
func measureValue(text []byte) int {
	if first := text[0]; first != '"' && first != '[' && first != '{' {
		if end := bytes.IndexAny(text, whiteSpace+","); end >= 0 {
			return end
		}
		return len(text)
	}
	depth, isInString := 0, false
	for i := 0; ; i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			isInString = !isInString
		case isInString:
			// A bracket in a string is content.
		case c == '[' || c == '{':
			depth++
		case c == ']' || c == '}':
			depth--
		}
		if depth == 0 && !isInString {
			return i + 1
		}
	}
}

// An input is the unread part of a text.
type input struct {
	rest []byte
	line int // on which rest starts
}

// skip consumes any of the given characters, and reports whether text remains.
func (in *input) skip(characters string) bool {
	in.take(len(in.rest) - len(bytes.TrimLeft(in.rest, characters)))
	return len(in.rest) > 0
}

func (in *input) take(length int) value {
	v := value{text: in.rest[:length], line: in.line}
	in.rest = in.rest[length:]
	in.line += bytes.Count(v.text, []byte("\n"))
	return v
}

// readValue checks the syntax of the value at the start of the input, and consumes that value. An error
// names the value's first line, because the mistake may precede its symptom, as with a missing brace.
func (in *input) readValue() (value, error) {
	decoder := json.NewDecoder(bytes.NewReader(in.rest))
	err := decoder.Decode(new(skipped))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		at := max(syntax.Offset-1, 0)
		accepted, rest := in.rest[:at], in.rest[at:]
		mistake := &lineError{in.line + bytes.Count(accepted, []byte("\n")), describeSyntaxError(accepted, rest)}
		return value{}, locateError(in.line, mistake)
	}
	if err != nil {
		return value{}, locateError(in.line, errUnfinished)
	}
	return in.take(int(decoder.InputOffset())), nil
}

// skipped accepts any JSON value, and takes no memory.
type skipped struct{}

func (*skipped) UnmarshalJSON([]byte) error { return nil }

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
