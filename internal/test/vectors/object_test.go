package vectors

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/merkle"
)

// An object is a JSON object whose values are objects, []any or scalars. Its methods address a
// value by a path such as "segments.0.entry.index", and return changed copies.
type object map[string]any

func (o object) clone() object { return cloneValue(o).(object) }

func cloneValue(v any) any {
	switch v := v.(type) {
	case object:
		out := make(object, len(v))
		for name, field := range v {
			out[name] = cloneValue(field)
		}
		return out
	case []any:
		return listOf(v, cloneValue)
	}
	return v
}

func (o object) at(path string) (v any) {
	v = o
	for name := range strings.FieldsFuncSeq(path, func(r rune) bool { return r == '.' }) {
		if list, ok := v.([]any); ok {
			v = list[must(strconv.Atoi(name))]
		} else {
			v = v.(object)[name]
		}
	}
	return v
}

func splitPath(path string) (parent, name string) {
	dot := strings.LastIndexByte(path, '.')
	return path[:dot+1], path[dot+1:]
}

func (o object) with(path string, v any) object {
	o = o.clone()
	parent, name := splitPath(path)
	if list, ok := o.at(parent).([]any); ok {
		list[must(strconv.Atoi(name))] = v
	} else {
		o.at(parent).(object)[name] = v
	}
	return o
}

func (o object) without(path string) object {
	o = o.clone()
	parent, name := splitPath(path)
	delete(o.at(parent).(object), name)
	return o
}

// withText returns the encoding of o with arbitrary text in place of a value.
func (o object) withText(path, text string) string {
	return replaceOnce(encodeJSON(o.with(path, "<>"), ""), `"<>"`, text)
}

// withBytes sets the field name, or name_b64 if s is not UTF-8.
func (o object) withBytes(name, s string) object {
	if utf8.ValidString(s) {
		return o.with(name, s)
	}
	return o.with(name+"_b64", b64(s))
}

func (o object) appended(path string, v any) object {
	return o.with(path, append(slices.Clone(o.at(path).([]any)), v))
}

// truncated removes the last element of a list.
func (o object) truncated(path string) object {
	list := o.at(path).([]any)
	return o.with(path, list[:len(list)-1])
}

// paths returns the paths of all fields below path. Of a list, it visits only the first element.
func (o object) paths(path string) (out []string) {
	switch v := o.at(path).(type) {
	case object:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			out = append(append(out, path+name), o.paths(path+name+".")...)
		}
	case []any:
		if len(v) > 0 {
			return o.paths(path + "0.")
		}
	}
	return out
}

func listOf[T, U any](items []T, convert func(T) U) []any {
	out := make([]any, len(items))
	for i, item := range items {
		out[i] = convert(item)
	}
	return out
}

func hexList(hashes []merkle.Hash) []any { return listOf(hashes, merkle.Hash.String) }

// tooLongPath returns a path with more hashes than any tree has levels.
func tooLongPath() []any { return slices.Repeat([]any{otherHash.String()}, 65) }

// otherHash is a hash that is in no tree.
var otherHash = merkle.LeafHash([]byte("other"))

func replaceOnce(s, old, new string) string {
	if !strings.Contains(s, old) {
		panic("no " + old + " in " + s)
	}
	return strings.Replace(s, old, new, 1)
}

// withStrayBits sets an unused bit in padded base64, which does not change the decoded bytes.
func withStrayBits(s string) string {
	last := strings.IndexByte(s, '=') - 1
	return s[:last] + string(s[last]+1) + s[last+1:]
}
