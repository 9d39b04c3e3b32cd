package bulk

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"
	"golang.org/x/text/unicode/norm"
)

// Placeholders that do not refer to fields.
const (
	rowNumber = "#"
	fileName  = "#file"
)

// Template builds the key of a row. In its text, {id} is a column or field, {user.id} can also be a
// nested field, {#} is the row's number in its file, {#file} is the file name without directory and
// extension, and {{ and }} are literal braces.
type Template struct {
	names []string // placeholder names
	texts []string // literal text before each placeholder and after the last
}

// ParseTemplate parses a template, which must have at least one placeholder.
func ParseTemplate(text string) (*Template, error) {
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
	if t.names == nil {
		return nil, fmt.Errorf("%q would give all rows one key; name a column in braces, as in 'orders/{id}'", text)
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

// buildKey returns the key of the current row.
func (r *reader) buildKey(object []byte, line int) (string, error) {
	parsed, key := gjson.ParseBytes(object), r.Key.texts[0]
	for i, name := range r.Key.names {
		switch name {
		case rowNumber:
			key += strconv.Itoa(r.rows)
		case fileName:
			key += r.stem
		default:
			value, matches := findField(parsed, name)
			text := textOf(value)
			switch {
			case matches == 0:
				return "", fmt.Errorf("the key needs the field %q, which %s does not have", name, quoteExcerpt(parsed.Raw))
			case matches > 1:
				return "", fmt.Errorf("the key needs the field %q, but %d fields have that name", name, matches)
			case isBlank(text) || value.Type == gjson.Null:
				return "", fmt.Errorf("the key needs the field %q, which is empty in %s", name, quoteExcerpt(parsed.Raw))
			case value.Type == gjson.JSON:
				return "", fmt.Errorf("the key needs text or a number in the field %q, not %s", name, quoteExcerpt(text))
			case text != strings.TrimSpace(text):
				r.notef("line %d: the spaces around cells such as %s become part of their keys", line, quoteExcerpt(text))
			case (strings.HasSuffix(text, ".0") || strings.Contains(text, "E+")) && isNumber(text):
				r.notef("line %d: numbers such as %s go into keys as they are written, not as whole numbers", line, quoteExcerpt(text))
			}
			key += text
		}
		key += r.Key.texts[i+1]
	}
	return key, nil
}

// findField looks up a field by exact name, then by sameName, then as a dotted path.
func findField(object gjson.Result, name string) (found gjson.Result, matches int) {
	if !object.IsObject() {
		return found, 0
	}
	for _, exact := range []bool{true, false} {
		for field, value := range object.ForEach {
			if field.Str == name || !exact && sameName(field.Str, name) {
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

// sameName compares names, ignoring case and Unicode normalization. It also ignores spaces around
// the name in typed.
func sameName(typed, name string) bool {
	return strings.EqualFold(norm.NFC.String(strings.TrimSpace(typed)), norm.NFC.String(name))
}
