package jsonfilter

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"
)

// A Cause is the reason for an uncertain Verdict. Lists and watches count their values by cause.
type Cause uint8

// The causes.
const (
	UnreadableTime Cause = iota // a date comparison met a value that is not a time
	UnreadablePath              // a path met a list, or a name that contains dots
	NumCauses
)

// WarningPrefix starts every result of [Cause.Describe].
const WarningPrefix = "the filter could not read the "

// PathAdvice names the spellings that reach the fields of an UnreadablePath.
const PathAdvice = `for a name with dots, write a filter with $["a.b"]; for a list of strings, write "x" in a; ` +
	`for objects in a list, write a[0].b, or query an index on a.b to search them all`

var causes = [NumCauses]struct{ parameter, header, noun, advice string }{
	UnreadableTime: {"unreadable_times", "X-Scribe-Unreadable-Times", "time",
		"a time must be an ISO 8601 string with a zone, such as 2026-03-01T10:00:00Z"},
	UnreadablePath: {"unreadable_paths", "X-Scribe-Unreadable-Paths", "path", PathAdvice},
}

// Parameter returns the query parameter that asks for the count. It also names the count in a stream.
func (c Cause) Parameter() string { return causes[c].parameter }

// Header returns the response header that holds the count of a page.
func (c Cause) Header() string { return causes[c].header }

// Describe returns the warning about count values.
func (c Cause) Describe(count uint64) string {
	values := "values"
	if count == 1 {
		values = "value"
	}
	return fmt.Sprintf("%s%s in %d %s; %s", WarningPrefix, causes[c].noun, count, values, causes[c].advice)
}

// isUnreadable reports whether a comparison overlooks data at p, given the field that it has found
// there. needsScalar indicates that no list can satisfy the comparison. The Python and TypeScript
// clients have the same rule, which sdk/testdata/paths.json checks.
func (p Path) isUnreadable(root, found *gjson.Result, needsScalar bool) bool {
	if found.Type != gjson.Null {
		return needsScalar && found.IsArray() && !isEmptyArray(found.Raw)
	}
	if len(p) == 1 && !p[0].IsIndex && !root.IsArray() {
		return false // A single name has no other reading, so the usual missing field needs no search.
	}
	var search pathSearch
	return search.canReach(*root, p)
}

func isEmptyArray(raw string) bool { return strings.HasPrefix(strings.TrimSpace(raw[1:]), "]") }

// maxSearchedElements limits the elements that one pathSearch decodes, which [Set.Cost] omits.
const maxSearchedElements = 1000

// A pathSearch looks for a field in the elements of lists, as an index does, and under names that
// contain dots, as the key of an import does.
type pathSearch struct{ elements int }

// canReach reports whether path can lead to a value other than null. It assumes so for the elements
// that it does not search: those beyond its limit, and those of a list within a list.
func (s *pathSearch) canReach(at gjson.Result, path Path) (found bool) {
	switch {
	case len(path) == 0:
		return at.Type != gjson.Null
	case at.IsObject():
		return s.canReachInObject(at, path)
	case !at.IsArray():
		return false
	case path[0].IsIndex:
		return s.canReach(gjson.Get(at.Raw, path[0].pattern), path[1:])
	}
	at.ForEach(func(_, element gjson.Result) bool {
		s.elements++
		found = s.elements > maxSearchedElements || element.IsArray() || s.canReach(element, path)
		return !found
	})
	return found
}

func (s *pathSearch) canReachInObject(object gjson.Result, path Path) (found bool) {
	var seen []int // Of duplicate members, only the first counts.
	object.ForEach(func(name, member gjson.Result) bool {
		steps := path.countSpelledSteps(name.Str)
		if steps > 0 && !slices.Contains(seen, steps) {
			seen = append(seen, steps)
			found = s.canReach(member, path[steps:])
		}
		return !found
	})
	return found
}
