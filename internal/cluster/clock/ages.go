package clock

import (
	"sort"
	"time"
)

const (
	// An age is underestimated by at most grain or by age/precision, and is never overestimated.
	grain     = 100 * time.Millisecond
	precision = 32
	// maxMarks is enough for a century at that precision.
	maxMarks = 2048
)

// Ages tracks, by the monotonic clock, when entries were added to the ledger. The zero value knows
// no entries.
//
// Entries that predate the process are inherited, and their age is estimated from their timestamps.
// Otherwise a member that restarts often would never consider an entry old.
type Ages struct {
	marks     []mark // sorted by size and by time
	inherited uint64 // number of inherited entries
}

// A mark records the ledger's size at a point in time.
type mark struct {
	size uint64
	at   time.Duration
}

// Inherit records that the first size entries predate this process.
func (a *Ages) Inherit(size uint64) { a.inherited = size }

// Note records the current size of the ledger.
func (a *Ages) Note(size uint64, now time.Duration) {
	if n := len(a.marks); n > 0 {
		last := &a.marks[n-1]
		if size <= last.size {
			return
		}
		if now/grain == last.at/grain {
			*last = mark{size, now}
			return
		}
	}
	if len(a.marks) >= maxMarks {
		a.thinMarks(now)
	}
	a.marks = append(a.marks, mark{size, now})
}

// thinMarks drops each mark whose neighbors are close together relative to their age.
func (a *Ages) thinMarks(now time.Duration) {
	kept, last := a.marks[:1], len(a.marks)-1
	for i := 1; i < last; i++ {
		if next := a.marks[i+1].at; next-kept[len(kept)-1].at > (now-next)/precision {
			kept = append(kept, a.marks[i])
		}
	}
	a.marks = append(kept, a.marks[last])
}

// Overdue returns how long ago an entry reached the given age, or a negative duration if the entry
// is still younger. written is the entry's timestamp and now.Wall is the cluster time. An inherited
// entry with a future timestamp could be of any age, and is treated as old enough.
func (a *Ages) Overdue(seq uint64, written time.Time, age time.Duration, now Reading) time.Duration {
	var here time.Duration
	if i := sort.Search(len(a.marks), func(i int) bool { return a.marks[i].size > seq }); i < len(a.marks) {
		here = max(0, now.Elapsed-a.marks[i].at)
	}
	switch told := now.Wall.Sub(written); {
	case seq >= a.inherited:
		return here - age
	case told < -Tolerance:
		return here
	default:
		return max(here, told) - age
	}
}
