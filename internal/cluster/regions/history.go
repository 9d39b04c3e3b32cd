package regions

import (
	"sort"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

const (
	// Runs are merged while they span at most grain + age/precision.
	grain     = time.Millisecond
	precision = 32
	// maxRuns is twice what that precision needs for a century.
	maxRuns = 4096
)

// history records the sizes and commit times of entries. The zero value is empty.
type history struct {
	runs []run // contiguous, oldest first
}

// A run is a range of entries committed at about the same time. They are treated as equal in size
// and evenly spaced.
type run struct {
	after, last   uint64 // the index before the run, and its last index
	before, total uint64 // cumulative bytes at those two indexes
	from, to      time.Duration
}

// lag describes the committed entries after an index.
type lag struct {
	entries, bytes uint64
	age            time.Duration // age of the oldest
	atLeast        bool          // the figures are lower bounds
}

// add records entries committed at now. A gap, which a snapshot causes, resets the history.
func (h *history) add(entries []raft.Entry, now time.Duration) {
	r := run{after: entries[0].Index - 1, last: entries[len(entries)-1].Index, from: now, to: now}
	if n := len(h.runs); n > 0 && h.runs[n-1].last == r.after {
		r.before = h.runs[n-1].total
	} else {
		h.runs = h.runs[:0]
	}
	r.total = r.before
	for i := range entries {
		r.total += uint64(len(entries[i].Data))
	}
	if len(h.runs) >= maxRuns {
		h.mergeRuns(now)
	}
	h.runs = append(h.runs, r)
}

func (h *history) mergeRuns(now time.Duration) {
	kept := h.runs[:1]
	for _, r := range h.runs[1:] {
		if k := &kept[len(kept)-1]; r.to-k.from <= grain+(now-r.to)/precision {
			k.last, k.total, k.to = r.last, r.total, r.to
		} else {
			kept = append(kept, r)
		}
	}
	h.runs = kept
}

// upTo limits index to the end of the history. The history can end before the commit index, because
// Raft withholds committed entries while many are waiting to be applied.
func (h *history) upTo(index uint64) uint64 {
	if n := len(h.runs); n > 0 {
		return min(index, h.runs[n-1].last)
	}
	return index
}

// lagBetween describes the entries in (after, last].
func (h *history) lagBetween(after, last uint64, now time.Duration) lag {
	if after >= last {
		return lag{}
	}
	l := lag{entries: last - after, atLeast: len(h.runs) == 0 || after < h.runs[0].after}
	if len(h.runs) > 0 {
		before, at := h.positionAt(after, now)
		total, _ := h.positionAt(last, now)
		l.bytes, l.age = total-before, max(0, now-at)
	}
	return l
}

// positionAt returns the cumulative bytes at index and the commit time of the next entry.
func (h *history) positionAt(index uint64, now time.Duration) (bytes uint64, at time.Duration) {
	i := sort.Search(len(h.runs), func(i int) bool { return h.runs[i].last > index })
	if i == len(h.runs) {
		return h.runs[i-1].total, now
	}
	r := h.runs[i]
	share := float64(max(index, r.after)-r.after) / float64(r.last-r.after)
	return r.before + uint64(share*float64(r.total-r.before)), r.from + time.Duration(share*float64(r.to-r.from))
}
