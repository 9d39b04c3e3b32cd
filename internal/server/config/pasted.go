package config

import (
	"fmt"
	"regexp"
	"unicode"
	"unicode/utf8"
)

// This file handles the characters that web pages and word processors put into a configuration.

// tokenOrSpace matches a TOML string or comment, or else a space or zero-width character that TOML
// does not allow. An unclosed string matches too: searching for its end again from each quote inside it
// would take quadratic time.
var tokenOrSpace = regexp.MustCompile(`"""(?s:\\.|.)*?(?:"{3,5}|$)|'''(?s:.)*?(?:'{3,5}|$)|"(?:\\.|[^"\\\n])*"?|'[^'\n]*'?|#.*|` +
	`[\p{Zs}\x{ad}\x{200b}-\x{200f}\x{2060}\x{feff}]`)

// replacePastedSpaces replaces such characters with a space, or removes them if they have no width.
// Strings and comments are unchanged, and so is every valid document.
func replacePastedSpaces(document string) string {
	return tokenOrSpace.ReplaceAllStringFunc(document, func(token string) string {
		switch c, _ := utf8.DecodeRuneInString(token); {
		case c < utf8.RuneSelf:
			return token
		case unicode.IsSpace(c):
			return " "
		}
		return ""
	})
}

// describeLookalike names a character that is invisible or resembles an ASCII one. It returns "" for
// any other.
func describeLookalike(c rune) string {
	var kind string
	switch {
	case c < utf8.RuneSelf:
		return ""
	case c == '\u00a0' || c == '\u2007' || c == '\u202f':
		kind = "a no-break space"
	case unicode.IsSpace(c):
		kind = "a typographic space"
	case isInvisible(c):
		kind = "an invisible character"
	case unicode.Is(unicode.Quotation_Mark, c) || c == '′' || c == '″' || c == '´':
		kind = "a typographic quote"
	case unicode.Is(unicode.Dash, c):
		kind = "a typographic dash"
	case '！' <= c && c <= '～':
		kind = "a full-width character"
	default:
		return ""
	}
	return fmt.Sprintf("%U (%s)", c, kind)
}

// isInvisible reports whether c is a space or a formatting character other than those of ASCII.
func isInvisible(c rune) bool {
	return c >= utf8.RuneSelf && (unicode.IsSpace(c) || unicode.In(c, unicode.Cf, unicode.Cc))
}

// lookalikeHint returns a suffix for an error message, which names the first lookalike in a line.
// It ignores the line's comment. It returns "" if there is none.
func lookalikeHint(line string) string {
	for _, at := range tokenOrSpace.FindAllStringIndex(line, -1) {
		if line[at[0]] == '#' {
			line = line[:at[0]]
		}
	}
	for _, c := range line {
		if name := describeLookalike(c); name != "" {
			return "; the line contains " + name + ": retype it"
		}
	}
	return ""
}
