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

// Filter is a set of conditions, all of which must hold. The zero Filter wants every entry.
type Filter struct {
	// Prefix is what keys begin with. The ledger's own records of segments lie below no prefix.
	Prefix []byte
	Op     tlog.Op // 0 for any
	// From and To bound the time, in microseconds since the epoch: From is inside, To is not. nil is no bound.
	From, To *int64
	Fields   []FieldFilter
}

// FieldFilter is a condition on a JSON value.
type FieldFilter struct {
	path string // as gjson reads it
	text string
}

// ParseFieldFilter reads path:text. The path has the names of members, or indexes of arrays, with dots between them, and ends at the first colon.
func ParseFieldFilter(condition string) (FieldFilter, error) {
	path, text, ok := strings.Cut(condition, ":")
	names := strings.Split(path, ".")
	if !ok || slices.Contains(names, "") {
		return FieldFilter{}, errors.New("a condition is a path with dots, a colon and a value, such as user.id:42")
	}
	for i, name := range names {
		names[i] = gjson.Escape(name) // no wildcards, queries or modifiers
	}
	return FieldFilter{strings.Join(names, "."), text}, nil
}

// holds compares a string by its text, and anything else as it is written: 42 is not 42.0.
func (f *FieldFilter) holds(value []byte) bool {
	found := gjson.GetBytes(value, f.path)
	if found.Type == gjson.String {
		return found.Str == f.text
	}
	return found.Exists() && found.Raw == f.text
}

// All says that the filter wants every entry.
func (f *Filter) All() bool {
	return len(f.Prefix) == 0 && f.Op == 0 && f.From == nil && f.To == nil && len(f.Fields) == 0
}

// Record says whether an entry is wanted, as far as its record tells.
func (f *Filter) Record(r *tlog.Record) bool {
	switch {
	case f.Op != 0 && r.Op != f.Op, len(f.Fields) > 0 && r.Op != tlog.OpPut:
		return false
	case f.From != nil && r.Time < *f.From, f.Past(r):
		return false
	}
	return len(f.Prefix) == 0 || r.Op != tlog.OpSegment && bytes.HasPrefix(r.Key, f.Prefix)
}

// Past says that an entry is too late, and so is every entry behind it in the ledger.
func (f *Filter) Past(r *tlog.Record) bool { return f.To != nil && r.Time >= *f.To }

// Value says whether a value has all fields. One that is no JSON has none, whatever its content type says.
func (f *Filter) Value(value []byte) bool {
	value = bytes.TrimPrefix(value, []byte("\ufeff"))
	for i := range f.Fields {
		if !f.Fields[i].holds(value) {
			return false
		}
	}
	return len(f.Fields) == 0 || isComposite(value)
}

// isComposite says that a value is a JSON object or array. gjson finds fields in any text that has one somewhere.
func isComposite(value []byte) bool {
	value = bytes.TrimSpace(value)
	return json.Valid(value) && (value[0] == '{' || value[0] == '[')
}
