package jsonfilter

// A Verdict is the result of a condition for one value.
//
// A verdict is uncertain if it rests on a field that a comparison could not read; see [Cause].
// Verdicts are ordered so that "and" is their minimum and "or" is their maximum, so the order of the
// comparisons in a filter does not matter. Those about paths are next to the certain ones, so paths
// never affect the count of unreadable times.
type Verdict uint8

// The verdicts.
const (
	mismatch Verdict = iota
	pathMismatch
	timeMismatch
	timeMatch // only under a negation
	pathMatch // only under a negation, or in a comparison with null
	match
)

// IsMatch reports whether the value is selected.
func (v Verdict) IsMatch() bool { return v >= timeMatch }

// Cause returns the reason why the verdict is uncertain, if it is.
func (v Verdict) Cause() (_ Cause, isUncertain bool) {
	switch v {
	case timeMismatch, timeMatch:
		return UnreadableTime, true
	case pathMismatch, pathMatch:
		return UnreadablePath, true
	}
	return 0, false
}

// withUnreadablePath returns an uncertain verdict that selects the same values as v.
func (v Verdict) withUnreadablePath() Verdict { return min(max(v, pathMismatch), pathMatch) }

func (v Verdict) negate() Verdict { return match - v }

// testAll returns the verdict of a conjunction. It continues after an uncertain mismatch, because
// a later item may exclude the value whatever the unreadable field holds.
func testAll[T any](items []T, test func(T) Verdict) Verdict {
	verdict := match
	for i := 0; i < len(items) && verdict != mismatch; i++ {
		verdict = min(verdict, test(items[i]))
	}
	return verdict
}

// testAny returns the verdict of a disjunction.
func testAny(nodes []Node, test func(Node) Verdict) Verdict {
	verdict := mismatch
	for i := 0; i < len(nodes) && verdict != match; i++ {
		verdict = max(verdict, test(nodes[i]))
	}
	return verdict
}

func verdictOf(holds bool) Verdict {
	if holds {
		return match
	}
	return mismatch
}

// hasUnreadableTime reports whether a date comparison of a and b fails for the form of a value. A
// missing or null field has no time that could be misread.
func hasUnreadableTime(a, b Value) bool {
	return a.Kind != Null && b.Kind != Null && (a.Kind != Time || b.Kind != Time)
}
