package request

import (
	"encoding/json"
	"unicode/utf8"
)

// scanRawValue reads any JSON value and returns its bytes, unchanged, as a slice of the input.
func (s *Scanner) scanRawValue() ([]byte, error) {
	s.skipSpace()
	end := s.pos + rawValueLen(s.b[s.pos:])
	raw := s.b[s.pos:end:end]
	if !json.Valid(raw) || !utf8.Valid(raw) {
		return nil, s.Errorf("expected a valid JSON value in UTF-8")
	}
	s.pos = end
	return raw, nil
}

// rawValueLen returns the length of the JSON value at the start of b, provided that it is valid.
func rawValueLen(b []byte) int {
	depth, inString := 0, false
	for i := 0; i < len(b); i++ {
		switch c := b[i]; {
		case inString && c == '\\':
			i++
		case c == '"':
			inString = !inString
		case inString:
		case c == '{' || c == '[':
			depth++
		case depth > 0 && (c == '}' || c == ']'):
			depth--
		case depth == 0 && (c == '}' || c == ']' || c == ',' || c <= ' '):
			return i
		}
	}
	return len(b)
}
