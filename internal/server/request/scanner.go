package request

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// Scanner reads JSON (RFC 8259) of a shape that is known beforehand, so nothing is ever skipped and nothing
// recurses.
type Scanner struct {
	b   []byte
	pos int
	of  string // what b is, for messages; empty for the body
}

// Errorf returns an error that names the place where the scanner stands.
func (s *Scanner) Errorf(format string, args ...any) error {
	return malformed(fmt.Sprintf(format, args...) + fmt.Sprintf(" (at byte %d of the %s)", s.pos, cmp.Or(s.of, "body")))
}

func (s *Scanner) unknown(name []byte) error {
	return s.Errorf("the name %q is not known here", name[:min(len(name), 40)])
}

func (s *Scanner) space() {
	for s.pos < len(s.b) {
		switch s.b[s.pos] {
		case ' ', '\t', '\n', '\r':
			s.pos++
		default:
			return
		}
	}
}

// take steps over c, with space before it, when c comes next.
func (s *Scanner) take(c byte) bool {
	s.space()
	if s.pos < len(s.b) && s.b[s.pos] == c {
		s.pos++
		return true
	}
	return false
}

func (s *Scanner) atEnd() bool {
	s.space()
	return s.pos == len(s.b)
}

// Null steps over null when that comes next.
func (s *Scanner) Null() bool {
	s.space()
	if rest := s.b[s.pos:]; len(rest) >= 4 && string(rest[:4]) == "null" {
		s.pos += 4
		return true
	}
	return false
}

// object calls member with each name, to read the value behind it. The name is valid during the call.
func (s *Scanner) object(member func(name []byte) error) error {
	if !s.take('{') {
		return s.Errorf("an object is missing")
	}
	if s.take('}') {
		return nil
	}
	for {
		name, err := s.str()
		if err != nil {
			return err
		}
		if !s.take(':') {
			return s.Errorf("a colon is missing")
		}
		if err := member(name); err != nil {
			return err
		}
		if s.take('}') {
			return nil
		}
		if !s.take(',') {
			return s.Errorf("a comma is missing")
		}
	}
}

// Array calls element before each element, to read it.
func (s *Scanner) Array(element func(i int) error) error {
	if !s.take('[') {
		return s.Errorf("an array is missing")
	}
	if s.take(']') {
		return nil
	}
	for i := 0; ; i++ {
		if err := element(i); err != nil {
			return err
		}
		if s.take(']') {
			return nil
		}
		if !s.take(',') {
			return s.Errorf("a comma is missing")
		}
	}
}

// Number reads a whole number: no sign, fraction, exponent or leading zero.
func (s *Scanner) Number(what string) (uint64, error) {
	s.space()
	start := s.pos
	for s.pos < len(s.b) && '0' <= s.b[s.pos] && s.b[s.pos] <= '9' {
		s.pos++
	}
	digits := string(s.b[start:min(s.pos, start+21)])
	n, err := strconv.ParseUint(digits, 10, 64)
	if err != nil || len(digits) > 1 && digits[0] == '0' {
		return 0, s.Errorf("%s is a whole number below 2^64", what)
	}
	return n, nil
}

// Boolean reads true or false.
func (s *Scanner) Boolean() (bool, error) {
	s.space()
	for _, word := range []string{"true", "false"} {
		if bytes.HasPrefix(s.b[s.pos:], []byte(word)) {
			s.pos += len(word)
			return word == "true", nil
		}
	}
	return false, s.Errorf("true or false is missing")
}

// Text reads a string into memory of its own.
func (s *Scanner) Text() (string, error) {
	b, err := s.str()
	return string(b), err
}

// str reads a string. Without escapes it is a slice of the body; escapes are decoded in place, since what they stand
// for is always shorter. Bytes that are no UTF-8, raw control characters and lone surrogates are refused.
func (s *Scanner) str() ([]byte, error) {
	if !s.take('"') {
		return nil, s.Errorf("a string is missing")
	}
	start := s.pos
	end := start // of what was decoded so far
	for s.pos < len(s.b) {
		switch c := s.b[s.pos]; {
		case c == '"':
			s.pos++
			text := s.b[start:end:end]
			if !utf8.Valid(text) {
				return nil, s.Errorf("a string is not UTF-8; use the _b64 form")
			}
			return text, nil
		case c < 0x20:
			return nil, s.Errorf("a string has a raw control character")
		case c == '\\':
			r, ok := s.escape()
			if !ok {
				return nil, s.Errorf("a string has a bad escape")
			}
			end += utf8.EncodeRune(s.b[end:], r)
		default:
			s.b[end] = c
			end++
			s.pos++
		}
	}
	return nil, s.Errorf("a string does not end")
}

// escape reads a backslash and what belongs to it.
func (s *Scanner) escape() (r rune, ok bool) {
	rest := s.b[s.pos:]
	if len(rest) < 2 {
		return 0, false
	}
	s.pos += 2
	switch rest[1] {
	case '"', '\\', '/':
		return rune(rest[1]), true
	case 'b':
		return '\b', true
	case 'f':
		return '\f', true
	case 'n':
		return '\n', true
	case 'r':
		return '\r', true
	case 't':
		return '\t', true
	case 'u':
	default:
		return 0, false
	}
	r, ok = hex4(rest[2:])
	if !ok {
		return 0, false
	}
	s.pos += 4
	if !utf16.IsSurrogate(r) {
		return r, true
	}
	rest = rest[6:]
	if len(rest) < 6 || rest[0] != '\\' || rest[1] != 'u' {
		return 0, false
	}
	low, ok := hex4(rest[2:])
	r = utf16.DecodeRune(r, low)
	if !ok || r == utf8.RuneError {
		return 0, false
	}
	s.pos += 6
	return r, true
}

func hex4(b []byte) (r rune, ok bool) {
	if len(b) < 4 {
		return 0, false
	}
	n, err := strconv.ParseUint(string(b[:4]), 16, 16)
	return rune(n), err == nil
}

// DecodeObject reads a body that is one object, in which member knows every name and none stands twice.
func DecodeObject(body []byte, member func(s *Scanner, name string) (known bool, err error)) error {
	s := &Scanner{b: body}
	seen := make(map[string]bool)
	err := s.object(func(raw []byte) (err error) {
		name := string(raw)
		if seen[name] {
			return s.Errorf("the name %q stands twice", name[:min(len(name), 40)])
		}
		seen[name] = true
		if known, err := member(s, name); err != nil || known {
			return err
		}
		return s.unknown(raw)
	})
	switch {
	case err != nil:
		return err
	case !s.atEnd():
		return s.Errorf("there is something behind the object")
	}
	return nil
}
