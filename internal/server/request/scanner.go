package request

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// Scanner parses JSON (RFC 8259) with a known structure, so it never skips values or recurses.
type Scanner struct {
	b      []byte
	pos    int
	source string // name of the input in errors; empty means "body"
}

// Errorf returns an error that includes the scanner's position.
func (s *Scanner) Errorf(format string, args ...any) error {
	return errMalformed(fmt.Sprintf(format, args...) + fmt.Sprintf(" (at byte %d of the %s)", s.pos, cmp.Or(s.source, "body")))
}

func (s *Scanner) unknownField(name []byte) error {
	return s.Errorf("unknown field %q", name[:min(len(name), 40)])
}

func (s *Scanner) skipSpace() {
	for s.pos < len(s.b) {
		switch s.b[s.pos] {
		case ' ', '\t', '\n', '\r':
			s.pos++
		default:
			return
		}
	}
}

// consumeByte skips whitespace and consumes c if it is next. It reports whether it did.
func (s *Scanner) consumeByte(c byte) bool {
	s.skipSpace()
	if s.pos < len(s.b) && s.b[s.pos] == c {
		s.pos++
		return true
	}
	return false
}

func (s *Scanner) atEnd() bool {
	s.skipSpace()
	return s.pos == len(s.b)
}

// Null consumes null if it is next, and reports whether it did.
func (s *Scanner) Null() bool {
	s.skipSpace()
	if rest := s.b[s.pos:]; len(rest) >= 4 && string(rest[:4]) == "null" {
		s.pos += 4
		return true
	}
	return false
}

// scanObject calls member with each field name; member must consume the value. The name is valid
// only during the call.
func (s *Scanner) scanObject(member func(name []byte) error) error {
	if !s.consumeByte('{') {
		return s.Errorf("expected an object")
	}
	if s.consumeByte('}') {
		return nil
	}
	for {
		name, err := s.scanString()
		if err != nil {
			return err
		}
		if !s.consumeByte(':') {
			return s.Errorf("expected a colon")
		}
		if err := member(name); err != nil {
			return err
		}
		if s.consumeByte('}') {
			return nil
		}
		if !s.consumeByte(',') {
			return s.Errorf("expected a comma")
		}
	}
}

// Array calls element for each array element; element must consume it.
func (s *Scanner) Array(element func(i int) error) error {
	if !s.consumeByte('[') {
		return s.Errorf("expected an array")
	}
	if s.consumeByte(']') {
		return nil
	}
	for i := 0; ; i++ {
		if err := element(i); err != nil {
			return err
		}
		if s.consumeByte(']') {
			return nil
		}
		if !s.consumeByte(',') {
			return s.Errorf("expected a comma")
		}
	}
}

// Number reads an unsigned integer with no fraction, exponent or leading zero.
func (s *Scanner) Number(what string) (uint64, error) {
	s.skipSpace()
	start := s.pos
	for s.pos < len(s.b) && '0' <= s.b[s.pos] && s.b[s.pos] <= '9' {
		s.pos++
	}
	digits := string(s.b[start:min(s.pos, start+21)])
	n, err := strconv.ParseUint(digits, 10, 64)
	if err != nil || (len(digits) > 1 && digits[0] == '0') {
		return 0, s.Errorf("%s must be a whole number below 2^64", what)
	}
	return n, nil
}

// Boolean reads true or false.
func (s *Scanner) Boolean() (bool, error) {
	s.skipSpace()
	for _, word := range []string{"true", "false"} {
		if bytes.HasPrefix(s.b[s.pos:], []byte(word)) {
			s.pos += len(word)
			return word == "true", nil
		}
	}
	return false, s.Errorf("expected true or false")
}

// Text reads a string and returns a copy of it.
func (s *Scanner) Text() (string, error) {
	b, err := s.scanString()
	return string(b), err
}

// scanString reads a string and returns a slice of the input. Escapes are decoded in place, which
// is safe because the decoded form is always shorter. It rejects invalid UTF-8, raw control
// characters and lone surrogates.
func (s *Scanner) scanString() ([]byte, error) {
	if !s.consumeByte('"') {
		return nil, s.Errorf("expected a string")
	}
	start := s.pos
	end := start // end of the decoded bytes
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
			r, ok := s.scanEscape()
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
	return nil, s.Errorf("unterminated string")
}

// scanEscape reads an escape sequence, starting at its backslash.
func (s *Scanner) scanEscape() (r rune, ok bool) {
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
	r, ok = parseHex4(rest[2:])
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
	low, ok := parseHex4(rest[2:])
	r = utf16.DecodeRune(r, low)
	if !ok || r == utf8.RuneError {
		return 0, false
	}
	s.pos += 6
	return r, true
}

func parseHex4(b []byte) (r rune, ok bool) {
	if len(b) < 4 {
		return 0, false
	}
	n, err := strconv.ParseUint(string(b[:4]), 16, 16)
	return rune(n), err == nil
}

// DecodeObject decodes a body that consists of one object, calling member for each field. It
// rejects duplicate fields and those that member reports as unknown.
func DecodeObject(body []byte, member func(s *Scanner, name string) (known bool, err error)) error {
	s := &Scanner{b: body}
	err := s.Object(func(name string) (bool, error) { return member(s, name) })
	switch {
	case err != nil:
		return err
	case !s.atEnd():
		return s.Errorf("unexpected data after the object")
	}
	return nil
}

// Object scans an object as DecodeObject does.
func (s *Scanner) Object(member func(name string) (known bool, err error)) error {
	seen := make(map[string]bool)
	return s.scanObject(func(raw []byte) (err error) {
		name := string(raw)
		if seen[name] {
			return s.Errorf("duplicate field %q", name[:min(len(name), 40)])
		}
		seen[name] = true
		if known, err := member(name); err != nil || known {
			return err
		}
		return s.unknownField(raw)
	})
}
