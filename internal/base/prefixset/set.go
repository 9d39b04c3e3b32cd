package prefixset

import (
	"slices"
	"strings"
)

// maxLists is the number of prefixes that are worth a list each. It leaves those of a usual book apart.
const maxLists = 4

// A Set selects the keys that start with any of its prefixes. They are in order, and none starts with another.
type Set []string

// Of returns the set that covers the same keys as prefixes.
func Of(prefixes ...string) (s Set) {
	for _, prefix := range slices.Sorted(slices.Values(prefixes)) {
		// In order, a prefix follows the one that covers it, or others that this one covers too.
		if len(s) == 0 || !strings.HasPrefix(prefix, s[len(s)-1]) {
			s = append(s, prefix)
		}
	}
	return s
}

// Find returns the index of the prefix of key.
func (s Set) Find(key string) (index int, isFound bool) {
	i, isPrefixItself := slices.BinarySearch(s, key)
	if isPrefixItself {
		return i, true
	}
	return i - 1, i > 0 && strings.HasPrefix(key, s[i-1])
}

// Covers reports whether key starts with a prefix of s.
func (s Set) Covers(key string) bool {
	_, isFound := s.Find(key)
	return isFound
}

// Widen returns a few prefixes that cover s, for a reader that lists each prefix in seq order.
//
// To prove that a list omits nothing, a client reads the records of all other entries too, so each list costs a
// pass over the ledger. A wider prefix costs only the values of its other keys.
func (s Set) Widen() Set {
	var length int
	for _, prefix := range s {
		length = max(length, len(prefix))
	}

	for len(s) > maxLists {
		length--
		shortened := make([]string, len(s))
		for i, prefix := range s {
			shortened[i] = prefix[:min(len(prefix), length)]
		}
		s = Of(shortened...)
	}
	return s
}
