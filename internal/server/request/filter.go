package request

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/scribe-ledger/scribe/tlog"
)

// Filter is a set of conditions that must all hold. The zero Filter matches every entry.
type Filter struct {
	// Prefix is the required key prefix. The ledger's own segment records match no non-empty
	// prefix.
	Prefix []byte
	Op     tlog.Op // 0 for any
	// From (inclusive) and To (exclusive) bound the time, in microseconds since the epoch. nil
	// means unbounded.
	From, To *int64
	Fields   []FieldFilter
}

// FieldFilter is a condition on a JSON value.
type FieldFilter struct {
	path string // in gjson syntax
	text string
}

// ParseFieldFilter parses path:text. The path consists of member names or array indexes separated
// by dots, and ends at the first colon.
func ParseFieldFilter(condition string) (FieldFilter, error) {
	path, text, ok := strings.Cut(condition, ":")
	names := strings.Split(path, ".")
	if !ok || slices.Contains(names, "") {
		return FieldFilter{}, errors.New("expected a dotted path, a colon and a value, such as user.id:42")
	}
	for i, name := range names {
		names[i] = gjson.Escape(name) // no wildcards, queries or modifiers
	}
	return FieldFilter{strings.Join(names, "."), text}, nil
}

// matchesJSON compares a string field by its decoded text and any other field by its raw JSON, so
// 42 does not match 42.0.
func (f *FieldFilter) matchesJSON(value []byte) bool {
	found := gjson.GetBytes(value, f.path)
	if found.Type == gjson.String {
		return found.Str == f.text
	}
	return found.Exists() && found.Raw == f.text
}

// MatchesAll reports whether the filter has no conditions.
func (f *Filter) MatchesAll() bool {
	return len(f.Prefix) == 0 && f.Op == 0 && f.From == nil && f.To == nil && len(f.Fields) == 0
}

// MatchesRecord reports whether r meets the conditions that can be checked without the value.
func (f *Filter) MatchesRecord(r *tlog.Record) bool {
	switch {
	case f.Op != 0 && r.Op != f.Op, len(f.Fields) > 0 && r.Op != tlog.OpPut:
		return false
	case f.From != nil && r.Time < *f.From, f.IsPastEnd(r):
		return false
	}
	return len(f.Prefix) == 0 || r.Op != tlog.OpSegment && bytes.HasPrefix(r.Key, f.Prefix)
}

// IsPastEnd reports whether r, and therefore every later entry, is beyond the time range.
func (f *Filter) IsPastEnd(r *tlog.Record) bool { return f.To != nil && r.Time >= *f.To }

// MatchesValue reports whether value meets all field conditions. A value that is not valid JSON has
// no fields, regardless of its content type.
func (f *Filter) MatchesValue(value []byte) bool {
	value = bytes.TrimPrefix(value, []byte("\ufeff"))
	for i := range f.Fields {
		if !f.Fields[i].matchesJSON(value) {
			return false
		}
	}
	return len(f.Fields) == 0 || isComposite(value)
}

// isComposite reports whether value is a JSON object or array. The check is needed because gjson
// also finds fields in JSON embedded in other text.
func isComposite(value []byte) bool {
	value = bytes.TrimSpace(value)
	return json.Valid(value) && (value[0] == '{' || value[0] == '[')
}
