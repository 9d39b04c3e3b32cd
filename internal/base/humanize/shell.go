package humanize

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// ShellWord returns text as one word of a shell command, and quotes it only if that is necessary.
// Text that cannot be displayed gets the form $'...', which bash, zsh and ksh understand.
func ShellWord(text string) string {
	isSpecial := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("/:.,=_-", r)
	}
	switch {
	case !strings.ContainsFunc(text, isSpecial):
		return text
	case !strings.ContainsFunc(text, needsShellEscape):
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	var word strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		if needsShellEscape(r) || r == '\'' || r == '\\' {
			// Unlike \u, an octal escape does not depend on the shell's locale.
			for _, b := range []byte(text[:size]) {
				fmt.Fprintf(&word, `\%03o`, b)
			}
		} else {
			word.WriteRune(r)
		}
		text = text[size:]
	}
	return "$'" + word.String() + "'"
}

func needsShellEscape(r rune) bool { return r == utf8.RuneError || !unicode.IsPrint(r) }
