package threshold

import "sync/atomic"

// A Set holds lowered thresholds, and records which of them the code has crossed. A nil Set lowers
// nothing. A Set is safe for concurrent use.
type Set struct {
	byName map[string]*lowered // read-only
}

type lowered struct {
	value      int
	wasCrossed atomic.Bool
}

// Lower returns a Set in which the named thresholds have the given values.
func Lower(values map[string]int) *Set {
	s := &Set{byName: make(map[string]*lowered, len(values))}
	for name, value := range values {
		s.byName[name] = &lowered{value: value}
	}
	return s
}

// Value returns the lowered value of a threshold, or standard if the threshold is not lowered.
func (s *Set) Value(name string, standard int) int {
	if s == nil || s.byName[name] == nil {
		return standard
	}
	return s.byName[name].value
}

// IsReached reports whether size is at least the threshold's [Set.Value].
func (s *Set) IsReached(name string, size, standard int) bool {
	if s == nil {
		return size >= standard
	}
	return s.record(name, size >= s.Value(name, standard))
}

// IsExceeded reports whether size is greater than the threshold's [Set.Value].
func (s *Set) IsExceeded(name string, size, standard int) bool {
	if s == nil {
		return size > standard
	}
	return s.record(name, size > s.Value(name, standard))
}

// record notes the result of a comparison, and returns that result.
func (s *Set) record(name string, isCrossed bool) bool {
	if t := s.byName[name]; t != nil && isCrossed {
		t.wasCrossed.Store(true)
	}
	return isCrossed
}

// WasCrossed reports whether IsReached or IsExceeded has returned true for a lowered threshold. A
// test uses it to prove that it has run the path beyond that threshold.
func (s *Set) WasCrossed(name string) bool {
	return s != nil && s.byName[name] != nil && s.byName[name].wasCrossed.Load()
}
