package jsonfilter

import (
	"strings"

	"github.com/tidwall/gjson"
)

// IsAmbiguous reports whether another reader could find a value at path that Visit does not yield.
// That is so if the path leads through a duplicate member or an array within an array, or if a
// member's name spells several of its steps, such as "customer.id".
func (d Document) IsAmbiguous(path Path) bool { return isAmbiguous(d.root, path) }

func isAmbiguous(at gjson.Result, path Path) (found bool) {
	switch {
	case len(path) == 0 || at.Type != gjson.JSON:
	case at.IsObject():
		isSeen := false
		at.ForEach(func(name, member gjson.Result) bool {
			if n := path.countSpelledSteps(name.Str); n > 0 {
				found, isSeen = n > 1 || isSeen || isAmbiguous(member, path[1:]), true
			}
			return !found
		})
	case path[0].IsIndex:
		return isAmbiguous(gjson.Get(at.Raw, path[0].pattern), path[1:])
	default:
		at.ForEach(func(_, element gjson.Result) bool {
			found = element.IsArray() || isAmbiguous(element, path)
			return !found
		})
	}
	return found
}

// countSpelledSteps returns the number of leading steps that equal name when joined by dots, or 0.
func (p Path) countSpelledSteps(name string) int {
	for i := range p {
		rest, ok := strings.CutPrefix(name, p[i].Name)
		if ok && rest == "" {
			return i + 1
		}
		if !ok || rest[0] != '.' {
			break
		}
		name = rest[1:]
	}
	return 0
}
