package keyprefix

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A Use is the purpose of a prefix. It decides which mistakes a confirmation can override.
type Use uint8

const (
	// Selection is for evidence, an export, a delete and a line of account rules. Existing keys can have any
	// bytes, so a confirmation allows any prefix.
	Selection Use = iota
	// Grant is for an access key and a tenant. Their prefixes never have a blank at an end.
	Grant
	// Index is for the definition of an index, which gives no key away. Only its blanks are checked.
	Index
)

// An Error says why a prefix is rejected, and how to correct it.
type Error struct {
	Detail string
	// CanConfirm reports whether the prefix would be accepted with a confirmation.
	CanConfirm bool
}

func (e *Error) Error() string { return e.Detail }

// Check returns an *Error if prefix has a blank or a control character at an end, or lacks a final
// separator, unless the caller has confirmed it. The empty prefix passes.
func Check(prefix string, use Use, isConfirmed bool) error {
	hasBlankEnd := strings.TrimFunc(prefix, isBlank) != prefix
	hasControlEnd := strings.TrimFunc(prefix, unicode.IsControl) != prefix
	last, _ := utf8.DecodeLastRuneInString(prefix)
	endsInsideName := unicode.In(last, unicode.Letter, unicode.Number, unicode.Mark)

	const onlyStrayKeys = "the prefix %q begins or ends with a %s, so it covers only keys with that character; remove it"
	switch {
	case hasBlankEnd && use != Selection:
		return &Error{Detail: fmt.Sprintf(onlyStrayKeys, prefix, "blank")}
	case isConfirmed || use == Index:
		return nil
	case hasBlankEnd:
		return askConfirmation(onlyStrayKeys, prefix, "blank")
	case hasControlEnd:
		return askConfirmation(onlyStrayKeys, prefix, "control character")
	case endsInsideName:
		return askConfirmation("the prefix %q also covers keys such as %q; for only the keys below %[1]q, end it with its separator, as in %[3]q",
			prefix, prefix+"1/", prefix+"/")
	}
	return nil
}

func askConfirmation(format string, args ...any) error {
	return &Error{Detail: fmt.Sprintf(format, args...), CanConfirm: true}
}

// EndsInvisibly reports whether text ends in a blank or a control character.
func EndsInvisibly(text string) bool {
	last, _ := utf8.DecodeLastRuneInString(text)
	return isInvisible(last)
}

// HasInvisibleEnd is like EndsInvisibly for both ends of text.
func HasInvisibleEnd(text string) bool { return strings.TrimFunc(text, isInvisible) != text }

func isInvisible(r rune) bool { return isBlank(r) || unicode.IsControl(r) }

// isBlank reports whether r is white space or a format character, such as a zero-width space.
func isBlank(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }
