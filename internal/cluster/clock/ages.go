package clock

import (
	"sort"
	"time"
)

const (
	// An age is too low by at most grain, or by one part in precision. It is never too high.
	grain     = 100 * time.Millisecond
	precision = 32
	// maxMarks is more than that precision needs for a century.
	maxMarks = 2048
)

// Ages knows since when a ledger has had its entries, by the monotonic clock. The zero value knows of no entry.
//
// Entries from before this process are inherited. Only their times can tell how long they were there before it, and without that a
// member that restarts often would never find anything old.
type Ages struct {
	marks     []mark // by size and by time
	inherited uint64 // how many entries are
}

// mark says that the ledger had this size at this time.
type mark struct {
	size uint64
	at   time.Duration
}

// Inherit says that the first size entries are from before this process.
func (a *Ages) Inherit(size uint64) { a.inherited = size }

// Note takes the size of the ledger.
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
		a.thin(now)
	}
	a.marks = append(a.marks, mark{size, now})
}

// thin drops each mark whose neighbours are close together for their age.
func (a *Ages) thin(now time.Duration) {
	kept, last := a.marks[:1], len(a.marks)-1
	for i := 1; i < last; i++ {
		if next := a.marks[i+1].at; next-kept[len(kept)-1].at > (now-next)/precision {
			kept = append(kept, a.marks[i])
		}
	}
	a.marks = append(kept, a.marks[last])
}

// Overdue is how long ago an entry reached an age; negative while it has not. The entry carries the time written, and now.Wall is the
// cluster's time. An inherited entry with a time to come may be of any age, and counts as old enough.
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
