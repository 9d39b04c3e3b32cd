package jsonfilter

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/parser/utils"
)

// Hint returns advice for the first condition whose text suggests that its author meant something
// else, or "" if there is none. A hint never changes what matches.
func (s Set) Hint() string {
	for _, c := range s {
		if where, ok := c.Root.(*TextEquals); ok {
			if meant := suggestFilter(c.Text, where); meant != "" {
				return fmt.Sprintf("where compares a field with literal text; instead of %s, you may want the filter %s", c.Text, meant)
			}
		} else if number := findQuotedBound(c.Root); number != "" {
			return fmt.Sprintf(`the filter compares with the string %[1]q, by which "9" sorts after "10"; to compare numbers, `+
				`write %[1]s without quotes, and number(field) if the field is a string`, number)
		}
	}
	return ""
}

// findQuotedBound returns the first string in n that holds a number and is used with < or >.
// The Python and TypeScript clients have the same rule, which sdk/testdata/hints.json checks.
func findQuotedBound(n Node) string {
	var nodes []Node
	switch n := n.(type) {
	case And:
		nodes = n
	case Or:
		nodes = n
	case *Not:
		nodes = []Node{n.Node}
	case *Compare:
		if v := n.Right.Literal; n.Op != "==" && v.Kind == String {
			if _, isNumber := parseDecimal(v.Text); isNumber {
				return v.Text
			}
		}
	}
	for _, m := range nodes {
		if number := findQuotedBound(m); number != "" {
			return number
		}
	}
	return ""
}

// wildcards are the suffixes with which other path languages select the elements of an array.
var wildcards = []string{"[*]", "[]", ".*", ".#"}

// suggestFilter returns the filter that a where condition such as amount:>10, tags[0]:a or
// $.user.id:42 resembles. It returns "" for an ordinary condition.
func suggestFilter(condition string, where *TextEquals) string {
	if len(condition) > MaxLength {
		return ""
	}
	if _, err := Parse(condition); err == nil { // a filter that contains a colon
		return condition
	}
	path := strings.Join(where.Path, ".")
	field, isPlainPath := fieldOf(path)
	op, operand := cutOperator(where.Text)
	literal, isPlainText := literalOf(operand, op)
	isElement := slices.ContainsFunc(wildcards, func(w string) bool { return strings.HasSuffix(path, w) })
	filter := field + " " + cmp.Or(op, "==") + " " + literal
	switch {
	case isPlainPath && isPlainText && operand == where.Text:
		return ""
	case isElement && op == "":
		filter = literal + " in " + field
	}
	if _, err := Parse(filter); err != nil {
		return ""
	}
	return filter
}

// fieldOf translates a where path to a field of a filter. plain is false if the path uses JSONPath
// syntax, which where does not understand.
func fieldOf(path string) (field string, plain bool) {
	rest := strings.TrimSpace(path)
	if strings.HasPrefix(rest, "$.") || strings.HasPrefix(rest, "$[") {
		rest = rest[1:]
	}
	for _, wildcard := range wildcards {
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

// literalOf returns the literal that text stands for after op. plain is false if text is in quotes,
// which where takes as part of the value, or is a constant such as True that JSON lacks.
func literalOf(text, op string) (literal string, plain bool) {
	if n := len(text); n >= 2 && text[0] == text[n-1] && (text[0] == '"' || text[0] == '\'') {
		return strconv.Quote(text[1 : n-1]), false
	}
	_, isNumber := parseDecimal(text)
	_, isTime := parseTime(text)
	switch {
	case isNumber: // even if it could be a date, such as 20260301
		return text, true
	case isTime && op != "" && op != "==":
		return "date(" + strconv.Quote(text) + ")", true
	case isConstantName(text):
		return strings.ToLower(text), text == strings.ToLower(text)
	}
	return strconv.Quote(text), true
}
