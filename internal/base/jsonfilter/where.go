package jsonfilter

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/parser/utils"
	"github.com/tidwall/gjson"
)

// TextEquals is a where condition. It compares a string field by its decoded text and any other
// field by its raw JSON, so 42 matches "42" but not 42.0.
type TextEquals struct {
	Path     []string // member names or array indexes
	Text     string
	patterns []string // Path in gjson syntax
}

// ParseWhere parses path:text. The path consists of member names or array indexes separated by
// dots, and ends at the first colon. The alternatives of the result are filters that express the
// evident meaning of a mistaken condition, such as amount:>10, tags:a on an array, tags[0]:a or
// $.user.id:42.
func ParseWhere(condition string) (*Condition, error) {
	path, text, ok := strings.Cut(condition, ":")
	names := strings.Split(path, ".")
	if !ok || slices.Contains(names, "") {
		return nil, errors.New("expected a dotted path, a colon and a value, such as user.id:42; for comparisons, use a filter such as amount > 10")
	}
	escaped := make([]string, len(names))
	for i, name := range names {
		escaped[i] = gjson.Escape(name) // no wildcards, queries or modifiers
	}
	c := &Condition{Param: "where", Text: condition, Root: &TextEquals{names, text, escaped}, cost: 1}
	if len(condition) <= MaxLength {
		c.addEquivalentFilters(path, text)
	}
	return c, nil
}

func (n *TextEquals) holds(root gjson.Result) bool { return n.equals(n.find(root)) }

// find takes one step at a time, because a gjson path also searches duplicates of a member.
func (n *TextEquals) find(at gjson.Result) gjson.Result {
	for _, pattern := range n.patterns {
		if at.Type != gjson.JSON { // gjson also finds fields in JSON that is embedded in a string
			return gjson.Result{}
		}
		at = gjson.Get(at.Raw, pattern)
	}
	return at
}

func (n *TextEquals) equals(found gjson.Result) bool {
	if found.Type == gjson.String {
		return found.Str == n.Text
	}
	return found.Exists() && found.Raw == n.Text
}

// maxAlternativeCost keeps the diagnosis of a where condition about as cheap as its evaluation.
const maxAlternativeCost = 10

// addEquivalentFilters adds the alternatives of the where condition path:text.
func (c *Condition) addEquivalentFilters(path, text string) {
	field, plainPath := fieldOf(path)
	op, operand := cutOperator(text)
	literals, plainText := literalsOf(operand, op)
	add := func(list *[]*Condition, filter string) {
		if alt, err := Parse(filter); err == nil && alt.cost <= maxAlternativeCost {
			*list = append(*list, alt)
		}
	}
	for _, literal := range literals {
		switch {
		case op != "":
			add(&c.Alternatives, field+" "+op+" "+literal)
			add(&c.Alternatives, "number("+field+") "+op+" "+literal)
		case plainPath && plainText && operand == text:
			add(&c.membership, literal+" in "+field)
		default:
			add(&c.Alternatives, field+" == "+literal)
			add(&c.Alternatives, literal+" in "+field)
		}
	}
	add(&c.Alternatives, c.Text) // a filter that contains a colon, passed as where
}

// fieldOf translates a where path to a field of a filter. plain is false if the path uses JSONPath
// syntax, which where does not understand.
func fieldOf(path string) (field string, plain bool) {
	rest := strings.TrimSpace(path)
	if strings.HasPrefix(rest, "$.") || strings.HasPrefix(rest, "$[") {
		rest = rest[1:]
	}
	for _, wildcard := range []string{"[*]", "[]", ".*", ".#"} {
		rest = strings.TrimSuffix(rest, wildcard)
	}
	plain, field = rest == path && !strings.Contains(path, "["), "$"
	for name := range strings.FieldsFuncSeq(rest, func(r rune) bool { return r == '.' || r == '[' || r == ']' }) {
		switch name = strings.Trim(name, `"'`); {
		case isDigits(name):
			field += "[" + name + "]"
		case utils.IsValidIdentifier(name):
			field += "." + name
		default:
			field += "[" + strconv.Quote(name) + "]"
		}
	}
	if short, ok := strings.CutPrefix(field, "$."); ok && short != "$" {
		if _, err := Parse(short + " == 0"); err == nil { // not a keyword
			return short, plain
		}
	}
	return field, plain
}

// cutOperator splits a comparison operator, if any, from the start of text.
func cutOperator(text string) (op, operand string) {
	text = strings.TrimSpace(text)
	for _, op := range []string{">=", "<=", "!=", "<>", "==", ">", "<", "="} {
		if operand, ok := strings.CutPrefix(text, op); ok {
			return cmp.Or(map[string]string{"=": "==", "<>": "!="}[op], op), strings.TrimSpace(operand)
		}
	}
	return "", text
}

// literalsOf returns the literals that text can stand for after op. plain is false if text is in
// quotes, which where takes as part of the value, or is a constant such as True that JSON lacks.
func literalsOf(text, op string) (literals []string, plain bool) {
	if n := len(text); n >= 2 && text[0] == text[n-1] && (text[0] == '"' || text[0] == '\'') {
		return []string{strconv.Quote(text[1 : n-1])}, false
	}
	quoted, isEquality := strconv.Quote(text), op == "" || op == "=="
	_, isNumber := parseDecimal(text)
	_, isTime := parseTime(text)
	switch {
	case isTime && !isEquality:
		return []string{"date(" + quoted + ")"}, true
	case !isNumber && !isConstantName(text):
		return []string{quoted}, true
	case isEquality:
		lower := strings.ToLower(text)
		return []string{lower, quoted}, isNumber || text == lower
	}
	return []string{text}, true
}
