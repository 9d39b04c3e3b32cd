package datafile

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"
	"golang.org/x/text/unicode/norm"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// Placeholders that do not refer to fields.
const (
	rowNumber = "#"
	fileName  = "#file"
)

// Template builds the key or the subject of a row. In its text, {id} is a column or field, {user.id}
// can also be a nested field, {#} is the row's number in its file, {#file} is the file name without
// directory and extension, and {{ and }} are literal braces.
type Template struct {
	names []string // placeholder names
	texts []string // literal text before each placeholder and after the last
}

// ParseTemplate parses a template, which must have at least one placeholder.
func ParseTemplate(text string) (*Template, error) {
	t, err := parseTemplate(text)
	if err == nil && t.names == nil {
		return nil, fmt.Errorf("%q would give all rows one key; name a column in braces, as in 'orders/{id}'", text)
	}
	return t, err
}

// ParseSubjectTemplate is like ParseTemplate, but also accepts the name of one subject.
func ParseSubjectTemplate(text string) (*Template, error) {
	t, err := parseTemplate(text)
	if err != nil {
		return t, err
	}
	if t.names == nil {
		err = erasure.CheckName(t.texts[0])
	}
	return t, err
}

// FieldTemplate returns the template that yields one column or field.
func FieldTemplate(name string) (*Template, error) {
	if isBlank(name) {
		return nil, errors.New("the name of the column is empty")
	}
	return &Template{names: []string{strings.TrimSpace(name)}, texts: []string{"", ""}}, nil
}

func parseTemplate(text string) (*Template, error) {
	t := &Template{texts: []string{""}}
	for rest := text; rest != ""; {
		last := &t.texts[len(t.texts)-1]
		switch {
		case strings.HasPrefix(rest, "{{"), strings.HasPrefix(rest, "}}"):
			*last, rest = *last+rest[:1], rest[2:]
		case rest[0] == '{' || rest[0] == '}':
			name, behind, closed := strings.Cut(rest[1:], "}")
			if rest[0] == '}' || !closed || isBlank(name) || strings.Contains(name, "{") {
				return nil, fmt.Errorf("the braces of %q do not enclose a name, as in 'orders/{id}'", text)
			}
			t.names, t.texts, rest = append(t.names, strings.TrimSpace(name)), append(t.texts, ""), behind
		default:
			*last, rest = *last+rest[:1], rest[1:]
		}
	}
	return t, nil
}

// requiredFields returns the fields that a row must have.
func (t *Template) requiredFields() (names []string) {
	for _, name := range t.names {
		if name != rowNumber && name != fileName {
			names = append(names, name)
		}
	}
	return names
}

// expand applies a template to the current row. what is "key" or "subject".
func (r *reader) expand(t *Template, what string, object []byte, line int) (string, error) {
	parsed, result := gjson.ParseBytes(object), t.texts[0]
	for i, name := range t.names {
		switch name {
		case rowNumber:
			result += strconv.Itoa(r.rows)
		case fileName:
			result += r.stem
		default:
			value, matches := findField(parsed, name)
			text := textOf(value)
			switch {
			case matches == 0:
				return "", fmt.Errorf("the %s needs the field %q, which %s does not have", what, name, quoteExcerpt(parsed.Raw))
			case matches > 1:
				return "", fmt.Errorf("the %s needs the field %q, but %d fields have that name", what, name, matches)
			case isBlank(text) || value.Type == gjson.Null:
				return "", fmt.Errorf("the %s needs the field %q, which is empty in %s", what, name, quoteExcerpt(parsed.Raw))
			case value.Type == gjson.JSON:
				return "", fmt.Errorf("the %s needs text or a number in the field %q, not %s", what, name, quoteExcerpt(text))
			case strings.ContainsAny(text, "\ufeff\u200b\u2060"):
				r.notef("line %d: the invisible characters in cells such as %s become part of their %ss", line, quoteExcerpt(text), what)
			case text != strings.TrimSpace(text):
				r.notef("line %d: the spaces around cells such as %s become part of their %ss", line, quoteExcerpt(text), what)
			case (strings.HasSuffix(text, ".0") || strings.Contains(text, "E+")) && isNumber(text):
				r.notef("line %d: numbers such as %s go into %ss as they are written, not as whole numbers", line, quoteExcerpt(text), what)
			}
			result += text
		}
		result += t.texts[i+1]
	}
	return result, nil
}

// findField looks up a field by exact name, then by sameName, then as a dotted path.
func findField(object gjson.Result, name string) (found gjson.Result, matches int) {
	if !object.IsObject() {
		return found, 0
	}
	for _, exact := range []bool{true, false} {
		for field, value := range object.ForEach {
			if field.Str == name || (!exact && sameName(field.Str, name)) {
				found, matches = value, matches+1
			}
		}
		if matches > 0 {
			return found, matches
		}
	}
	if outer, inner, nested := strings.Cut(name, "."); nested {
		if found, matches = findField(object, outer); matches == 1 {
			return findField(found, inner)
		}
	}
	return found, matches
}

// sameName compares names, ignoring case and Unicode normalization. It also ignores leading and
// trailing spaces in its first argument.
func sameName(typed, name string) bool {
	return strings.EqualFold(norm.NFC.String(cleanName(typed)), norm.NFC.String(name))
}
