package jsonfilter

import (
	"errors"
	"strings"

	"github.com/tidwall/gjson"
)

// TextEquals is a where condition. It compares a string field by its decoded text and any other
// field by its raw JSON, so 42 matches "42" but not 42.0.
type TextEquals struct {
	Path  []string // member names or array indexes
	Text  string
	steps Path
}

// ParseWhere parses path:text. The path consists of member names or array indexes separated by
// dots, and ends at the first colon.
func ParseWhere(condition string) (*Condition, error) {
	path, text, ok := strings.Cut(condition, ":")
	steps, isPath := ParsePath(path)
	if !ok || !isPath {
		return nil, errors.New("expected a dotted path, a colon and a value, such as user.id:42; for comparisons, use a filter such as amount > 10")
	}
	return &Condition{Param: "where", Text: condition, Root: &TextEquals{strings.Split(path, "."), text, steps}, cost: 1}, nil
}

func (n *TextEquals) test(root gjson.Result) Verdict {
	found := n.find(root)
	if n.equals(found) {
		return match
	}
	needsScalar := n.Text != "null" && !strings.HasPrefix(n.Text, "[")
	if n.steps.isUnreadable(&root, &found, needsScalar) {
		return pathMismatch
	}
	return mismatch
}

// find takes one step at a time, because a gjson path also searches duplicates of a member.
func (n *TextEquals) find(at gjson.Result) gjson.Result {
	for _, step := range n.steps {
		if at.Type != gjson.JSON { // gjson also finds fields in JSON that is embedded in a string
			return gjson.Result{}
		}
		at = gjson.Get(at.Raw, step.pattern)
	}
	return at
}

func (n *TextEquals) equals(found gjson.Result) bool {
	if found.Type == gjson.String {
		return found.Str == n.Text
	}
	return found.Exists() && found.Raw == n.Text
}
