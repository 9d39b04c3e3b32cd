package config

import (
	"strings"
	"unicode"
)

// shellCharacters have a meaning in a shell that splitCommand does not give them. Outside quotes they
// are rejected, so that a pipe or a variable is not silently passed as an argument.
const shellCharacters = "|&;<>()$`"

// splitCommand returns the program and the arguments in text, and reports whether text is valid. White
// space separates the words, and single or double quotes protect the text between them. Nothing is
// expanded, and there are no escapes.
func splitCommand(text string) (words []string, isValid bool) {
	var word strings.Builder
	var quote rune // that is open, or 0
	isInWord := false
	for _, r := range text + " " {
		switch {
		case r == 0:
			return nil, false
		case r == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(r)
		case r == '\'' || r == '"':
			quote, isInWord = r, true
		case strings.ContainsRune(shellCharacters, r):
			return nil, false
		case !unicode.IsSpace(r):
			word.WriteRune(r)
			isInWord = true
		case isInWord:
			words = append(words, word.String())
			word.Reset()
			isInWord = false
		}
	}
	hasProgram := len(words) > 0 && words[0] != ""
	return words, quote == 0 && (hasProgram || text == "")
}

// quoteWord returns text that splitCommand reads as word.
func quoteWord(word string) string {
	if word != "" && !strings.ContainsAny(word, shellCharacters+`'"`) && !strings.ContainsFunc(word, unicode.IsSpace) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'"'"'`) + "'"
}

// commandValue is a program with its arguments, or empty.
type commandValue struct{ p *[]string }

func (v commandValue) setText(s string) bool {
	words, isValid := splitCommand(s)
	if isValid {
		*v.p = words
	}
	return isValid
}

func (v commandValue) formatText() string {
	words := make([]string, len(*v.p))
	for i, word := range *v.p {
		words[i] = quoteWord(word)
	}
	return strings.Join(words, " ")
}
func (v commandValue) acceptsType(t any) bool { return isString(t) }
func (v commandValue) describeValid() string {
	return "a program and its arguments in one string, with matching quotes; for pipes and variables, use sh -c '...'"
}
