package calljson

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// errUnfinished means that the input ends inside a value.
var errUnfinished = errors.New("invalid JSON: the input ends before this value does; add the missing brace, bracket or quote")

// describeSyntaxError explains why a value is not JSON. accepted is the value's text before the mistake,
// and rest starts with the mistake.
func describeSyntaxError(accepted, rest []byte) error {
	found, _ := utf8.DecodeRune(rest)
	restOfLine, _, _ := bytes.Cut(rest, []byte("\n"))
	isAfterComma := bytes.HasSuffix(bytes.TrimRight(accepted, whiteSpace), []byte(","))

	switch {
	case found == '\n' || found == '\r':
		// Elsewhere, a line break is white space.
		return errors.New("invalid JSON: a closing quote is missing, or a value is cut off")
	case len(accepted) == 0 && found == ',':
		return errors.New("invalid JSON: objects must follow each other without a comma")
	case len(accepted) == 0:
		return fmt.Errorf("expected a JSON object, which starts with {, but found %.20q", restOfLine)
	case isAfterComma && strings.ContainsRune("]}", found):
		return fmt.Errorf("invalid JSON: remove the comma before %c", found)
	case found != '"' && unicode.Is(unicode.Quotation_Mark, found):
		return fmt.Errorf("invalid JSON: use straight double quotes instead of %c", found)
	}
	return fmt.Errorf("invalid JSON: check the quotes, commas and brackets before %.20q", restOfLine)
}
