package xlsx

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

// format is a parsed number format code (ECMA-376, part 1, 18.8.31).
type format struct {
	code     string
	sections []*section // for numbers; at least one
	text     *section   // nil if text is shown unchanged

	isRegional bool // the workbook leaves the code of this date to the reader's locale
}

// section is the part of a format between semicolons.
type section struct {
	tokens       []token
	operator     string // of a condition such as [<100], or empty
	operand      float64
	shift        int    // the number is multiplied by this power of ten
	unit         string // or currency
	isGrouped    bool   // thousands are separated
	isDate       bool   // or a time
	needsLibrary bool   // a fraction, or a date in another language or calendar
	spacers      []int  // indexes of the tokens such as _), which only align the cell
}

type token struct {
	kind tokenKind
	text string
}

type tokenKind int

const (
	literal tokenKind = iota
	digit             // 0, # or ?
	point
	comma
	exponent
	general
	textValue // @
	year
	month
	day
	hour
	minute
	second
	meridiem
	elapsed // [h], [m] or [s]
	era     // or another field that only the library knows
)

var (
	tokenPattern     = lazy.Regexp(`(?is)"[^"]*"|[\\_*].|\[[^\]]*\]|general|am/pm|a/p|e[-+]|y+|m+|d+|h+|s+|e+|g+|b+|a{3,}|.`)
	conditionPattern = lazy.Regexp(`^(<=|>=|<>|<|>|=) *([-+.\deE]+)$`)
	// longDatePattern matches the system's long date, whose code is only an example.
	longDatePattern = lazy.Regexp(`(?i)^\[\$-(f800|x-sysdate)\]`)
	// dottedDatePattern matches a date in a language that displays the "/" of a format code as a
	// dot: Czech, German, Finnish, Norwegian, Russian, Slovak, Turkish or Ukrainian.
	dottedDatePattern = lazy.Regexp(`(?i)^\[\$-[[:xdigit:]]{1,2}(05|07|0b|14|19|1b|1f|22)\][dmy]`)
	// englishPattern matches the IDs of English locales and of the system's locale.
	englishPattern = lazy.Regexp(`^(|0*[[:xdigit:]]{0,2}09|1010409|f400|x-systime|en(-.*)?)$`)
)

var tokenKinds = map[byte]tokenKind{
	'0': digit, '#': digit, '?': digit, '.': point, ',': comma, '@': textValue,
	'y': year, 'm': month, 'd': day, 'h': hour, 's': second, 'e': era, 'g': era, 'b': era,
}

func parseFormat(code string) *format {
	texts := splitCode(code)
	f, s, isForeign := &format{code: strings.Join(texts, "")}, &section{}, false
	for _, text := range append(texts, ";") {
		switch {
		case text[0] == '[' && len(text) > 1:
			isForeign = s.addBracket(text[1:len(text)-1]) || isForeign
		case text != ";":
			s.addToken(text)
		case s.has(textValue):
			f.text, s = s, &section{}
		default:
			s.resolveNumber()
			s.resolveDate(isForeign)
			s.resolveUnit()
			f.sections, s = append(f.sections, s), &section{}
		}
	}
	if f.sections == nil {
		f.sections = []*section{{tokens: []token{{kind: general}}}}
	}
	return f
}

// splitCode splits a code into tokens, and resolves those that depend on a locale.
func splitCode(code string) []string {
	if longDatePattern().MatchString(code) {
		code = "dddd, mmmm d, yyyy"
	}
	texts := tokenPattern().FindAllString(cmp.Or(code, "General"), -1)
	if dottedDatePattern().MatchString(code) {
		for i, text := range texts {
			if text == "/" {
				texts[i] = `\.`
			}
		}
	}
	return texts
}

func (s *section) addToken(text string) {
	lower := strings.ToLower(text)
	t := token{tokenKinds[lower[0]], text}
	switch {
	case text == "%":
		s.shift += 2
	case lower == "general":
		t.kind = general
	case lower == "am/pm", lower == "a/p":
		t.kind = meridiem
	case lower == "e+", lower == "e-":
		t.kind = exponent
	case strings.HasPrefix(lower, "aaa"):
		t.kind = era
	case text[0] == '"':
		t.text = strings.Trim(text, `"`)
	case text[0] == '\\':
		t.text = text[1:]
	case text[0] == '_': // as wide as the next character
		t.text = " "
		s.spacers = append(s.spacers, len(s.tokens))
	case text[0] == '*': // fills the column
		return
	case text == "/" && len(s.tokens) > 0 && s.tokens[len(s.tokens)-1].kind == digit:
		s.needsLibrary = true
	}
	s.tokens = append(s.tokens, t)
}

// addBracket adds a condition, an elapsed time or a currency symbol, and ignores a color. It reports
// whether the text selects a language other than English.
func (s *section) addBracket(text string) (isForeign bool) {
	lower := strings.ToLower(text)
	switch condition := conditionPattern().FindStringSubmatch(text); {
	case condition != nil:
		s.operator = condition[1]
		s.operand, _ = strconv.ParseFloat(condition[2], 64) // like a spreadsheet, use 0 if it is invalid
	case strings.HasPrefix(text, "$"):
		symbol, locale, _ := strings.Cut(text[1:], "-")
		s.tokens = append(s.tokens, token{literal, symbol})
		return !englishPattern().MatchString(strings.ToLower(locale))
	case strings.HasPrefix(lower, "dbnum"):
		s.needsLibrary = true
	case lower != "" && strings.Contains("hms", lower[:1]) && strings.Trim(lower, lower[:1]) == "":
		s.tokens = append(s.tokens, token{elapsed, lower})
	}
	return false
}

func (s *section) has(kind tokenKind) bool { return hasKind(s.tokens, kind) }

func hasKind(tokens []token, kind tokenKind) bool {
	return slices.ContainsFunc(tokens, func(t token) bool { return t.kind == kind })
}

// selectSection returns the section for v and the number that it shows, which has no sign if the
// section is only for negative numbers.
func (f *format) selectSection(v float64) (*section, float64) {
	for i, s := range f.sections {
		operator, operand := s.operator, s.operand
		switch isLast := i == len(f.sections)-1; {
		case operator != "":
		case i == 1 && (!isLast || f.sections[0].operator == ""):
			operator = "<"
		case isLast || i == 2:
			return s, v
		case len(f.sections) == 2:
			operator = ">="
		default:
			operator = ">"
		}
		if strings.Contains(operator, string("<=>"[cmp.Compare(v, operand)+1])) {
			if (operator == "<" && operand <= 0) || (operator == "<=" && operand < 0) {
				v = -v
			}
			return s, v
		}
	}
	return &section{tokens: []token{{kind: general}}}, v
}

// renderText shows text in a text section. Repetitions of the text are dropped.
func (s *section) renderText(text string) string {
	if len(s.tokens) == 1 {
		return text
	}
	var out strings.Builder
	for _, t := range s.tokens {
		if t.kind == textValue {
			t.text, text = text, ""
		}
		out.WriteString(t.text)
	}
	return out.String()
}
