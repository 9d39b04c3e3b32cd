package jsonfilter

// A Verdict is the result of a condition for one value.
//
// A date comparison does not hold if it cannot read its field. The verdict is uncertain if a
// readable time could have changed it. Verdicts are ordered so that "and" is their minimum and "or"
// is their maximum, so the order of the comparisons in a filter does not matter.
type Verdict uint8

// The verdicts.
const (
	mismatch Verdict = iota
	uncertainMismatch
	uncertainMatch // only under a negation
	match
)

// IsMatch reports whether the value is selected.
func (v Verdict) IsMatch() bool { return v >= uncertainMatch }

// IsUncertain reports whether the verdict rests on a time that a date comparison could not read.
func (v Verdict) IsUncertain() bool { return v == uncertainMismatch || v == uncertainMatch }

func (v Verdict) negate() Verdict { return match - v }

// testAll returns the verdict of a conjunction. It continues after an uncertain mismatch, because
// a later item may exclude the value whatever its time is.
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
