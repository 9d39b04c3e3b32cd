package config

import (
	"fmt"
	"strings"
)

// The time and memory for decoding a document grow with the square of a key's parts, and with the
// number of keys times their length, so a size limit is not enough. A file with every setting has
// about 10 KB, fewer than 200 keys and a depth of 3.
const (
	maxFileBytes = 1 << 20
	maxDepth     = 8 // of the parts of one key, and of nested arrays and inline tables
	maxKeyBytes  = 256
	maxKeys      = 1000 // tables and arrays count too
	maxFileItems = 50_000
)

// checkBounds returns an *Error if a TOML document is too complex to be given to the decoder. It takes
// linear time, and leaves syntax errors to the decoder.
func checkBounds(name, document string) error {
	var s shape
	for offset, c := range []byte(maskText(document)) {
		s.add(c)
		if problem := s.describeExcess(); problem != "" {
			line := 1 + strings.Count(document[:offset], "\n")
			return &Error{Source: fmt.Sprintf("%s:%d", name, line), Problem: problem}
		}
	}
	return nil
}

// maskText overwrites strings with letters and comments with spaces, so that the remaining punctuation
// is the document's structure. Offsets do not change.
func maskText(document string) string {
	return tokenOrSpace.ReplaceAllStringFunc(document, func(token string) string {
		if token[0] == '"' || token[0] == '\'' {
			return strings.Repeat("x", len(token))
		}
		return strings.Repeat(" ", len(token))
	})
}

// A shape measures a masked document, one byte at a time. A word is the text between two delimiters,
// which is a dotted key or a value.
type shape struct {
	keys, items         int
	nesting             int
	wordBytes, wordDots int
	keyBytes            int  // of the last word that was a key
	isInValue           bool // brackets enclose an array, and not a table's name
}

func (s *shape) add(c byte) {
	switch c {
	case ' ', '\t':
		return
	case '=':
		s.keys++
		s.keyBytes = s.wordBytes
		s.isInValue = true
	case '[', '{':
		s.keys++
		s.nesting++
	case ']', '}':
		s.nesting = max(s.nesting-1, 0)
		if !s.isInValue {
			s.keyBytes = s.wordBytes
		}
	case ',':
		s.items++
	case '\n':
		if s.nesting == 0 {
			s.isInValue = false
		}
	case '.':
		s.wordDots++
		s.wordBytes++
		return
	default:
		s.wordBytes++
		return
	}
	// c is a delimiter, which ends the word.
	s.wordBytes = 0
	s.wordDots = 0
}

// describeExcess names the limit that the document has exceeded so far, or returns "".
func (s *shape) describeExcess() string {
	switch {
	case s.wordDots >= maxDepth:
		return fmt.Sprintf("the key is too deep: the limit is %d dotted parts; if this is a value, put it in quotes", maxDepth)
	case s.nesting > maxDepth:
		return fmt.Sprintf("arrays and tables are nested too deeply: the limit is %d levels", maxDepth)
	case s.keyBytes > maxKeyBytes:
		return fmt.Sprintf("the key is too long: the limit is %d bytes", maxKeyBytes)
	case s.keys > maxKeys:
		return fmt.Sprintf("the file has too many keys, tables and arrays: the limit is %d", maxKeys)
	case s.items > maxFileItems:
		return fmt.Sprintf("the file has too many list items: the limit is %d", maxFileItems)
	}
	return ""
}
