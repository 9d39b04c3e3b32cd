package erasure

import "math"

const (
	periodGenerations = 1 << 20
	// MaxPeriod is the last period. Its generations are the last that a replay accepts.
	MaxPeriod Period = math.MaxInt32 / periodGenerations
)

// A Period is a block of generations, whose keys encrypt the values of about one month. Periods are
// counted, and not derived from the date, so that a wrong clock cannot use up the generations.
//
// No key has one of a period's last two generations. An expiry is an erasure through one of them:
// the first if the subject was never erased, and otherwise the second. Tombstones, backups and
// replays carry only that number, so they all preserve the difference.
type Period uint32

// PeriodOf returns the period that contains a generation.
func PeriodOf(generation uint32) Period { return Period(generation / periodGenerations) }

// FirstGeneration returns the lowest generation that a key of the period can have.
func (p Period) FirstGeneration() uint32 { return max(1, uint32(p)*periodGenerations) }

func (p Period) lastGeneration() uint32 { return uint32(p)*periodGenerations + (periodGenerations - 1) }

func isReserved(generation uint32) bool {
	return generation >= PeriodOf(generation).lastGeneration()-1
}

// SkipReserved returns the first generation, from the given one on, that a key can have.
func SkipReserved(generation uint32) uint32 {
	if isReserved(generation) {
		return (PeriodOf(generation) + 1).FirstGeneration()
	}
	return generation
}

// IsExpiry reports whether the subject's latest erasure was an expiry, which leaves newer values.
func (s Status) IsExpiry() bool { return isReserved(s.Erased) }

// WasErased reports whether the subject itself was ever erased. An expiry does not count.
func (s Status) WasErased() bool {
	if s.IsExpiry() {
		return s.Erased == PeriodOf(s.Erased).lastGeneration()
	}
	return s.Erased > 0
}

// HasOnlyExpired reports whether values of the subject have expired, and the subject was never erased.
func (s Status) HasOnlyExpired() bool { return s.IsExpiry() && !s.WasErased() }

// ExpiredThrough returns the status after the expiry of all periods up to and including p.
func (s Status) ExpiredThrough(p Period) Status {
	return s.Merge(Status{Erased: p.lastGeneration() - 1})
}

// Merge returns s with the erasures, the expiries and the hold of other added.
func (s Status) Merge(other Status) Status {
	merged := s
	merged.Erased = max(s.Erased, other.Erased)
	merged.Hold = s.Hold || other.Hold
	if merged.IsExpiry() && (s.WasErased() || other.WasErased()) {
		merged.Erased = PeriodOf(merged.Erased).lastGeneration()
	}
	return merged
}
