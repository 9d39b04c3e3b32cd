package xlsx

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A format aligns a cell with padding: spacers such as _), the placeholder ? without a digit, and
// literal spaces at either end. The text of a cell includes its padding, because keys are built from
// that text and must be the same in every import. Value.Unpadded is the text for stored values.

// paddingMark stands for a space of padding. XML cannot hold this character.
const paddingMark = "\x00"

// markSpacers returns a copy of s that renders its spacers as paddingMark.
func (s *section) markSpacers() section {
	marked := *s
	marked.tokens = slices.Clone(s.tokens)
	for _, i := range s.spacers {
		marked.tokens[i].text = paddingMark
	}
	return marked
}

// unpadNumber removes the padding from text, which s has rendered for the number or date shown.
func (s *section) unpadNumber(text string, shown float64, c calendar) string {
	text = strings.TrimSpace(text)
	placeholder := token{digit, "?"}
	canPadInside := len(s.spacers) > 0 || slices.Contains(s.tokens, placeholder)
	if !canPadInside || !strings.Contains(text, " ") {
		return text
	}
	if s.needsLibrary { // The library cannot mark padding, and one space separates a fraction's parts.
		return strings.Join(strings.Fields(text), " ")
	}
	marked := s.markSpacers()
	if s.isDate {
		text, _ = marked.renderDate(shown, c) // s has rendered the same date
		return removePadding(text)
	}
	for i, t := range marked.tokens {
		if t == placeholder {
			marked.tokens[i].text = paddingMark
		}
	}
	text, _ = marked.renderNumber(shown)
	return removePadding(text)
}

// renderUnpaddedText is like renderText, but adds no padding. The spaces of text itself remain.
func (s *section) renderUnpaddedText(text string) string {
	const standIn = "x" // for text, which removePadding must not see
	marked := s.markSpacers()
	leading, rest := cutTokens(marked.tokens, textValue)
	before := removePadding(joinLiterals(leading) + standIn)
	after := removePadding(standIn + joinLiterals(rest))
	return strings.TrimSuffix(before, standIn) + text + strings.TrimPrefix(after, standIn)
}

// joinLiterals returns the text that the tokens of a text section add to a cell.
func joinLiterals(tokens []token) string {
	var out strings.Builder
	for _, t := range tokens {
		if t.kind != textValue {
			out.WriteString(t.text)
		}
	}
	return out.String()
}

// removePadding removes each paddingMark, and the spaces at either end. It leaves one space between
// words or numbers that would otherwise merge, such as a date and its time.
func removePadding(marked string) string {
	var out []byte
	for part := range strings.SplitSeq(marked, paddingMark) {
		last, _ := utf8.DecodeLastRune(out)
		next, _ := utf8.DecodeRuneInString(part)
		if isAlphanumeric(last) && isAlphanumeric(next) {
			out = append(out, ' ')
		}
		out = append(out, part...)
	}
	return strings.TrimSpace(string(out))
}

func isAlphanumeric(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }

// setUnpadded records the text of a cell without padding, if that differs from the displayed text.
func (v *Value) setUnpadded(displayed, unpadded string) {
	if unpadded != displayed {
		v.IsPadded = true
		v.Unpadded = unpadded
	}
}
