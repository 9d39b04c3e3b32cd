package regions

import (
	"sort"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

const (
	// Runs are merged while they last no longer than grain and one part in precision of their age.
	grain     = time.Millisecond
	precision = 32
	// maxRuns is twice what that precision needs for a century.
	maxRuns = 4096
)

// history knows the sizes of the committed entries, and when they were committed. The zero value knows of none.
type history struct {
	runs []run // without gaps, oldest first
}

// run is entries that were committed at about the same time. They count as equally large, and evenly spread.
type run struct {
	after, last   uint64 // indexes: the one before the run, and its last
	before, total uint64 // bytes of the history up to these two
	from, to      time.Duration
}

// lag is the committed entries behind an index.
type lag struct {
	entries, bytes uint64
	age            time.Duration // of the oldest
	atLeast        bool          // the figures are lower bounds
}

// add notes entries that were committed now. After a gap, which a snapshot leaves, the history begins anew.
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
		h.thin(now)
	}
	h.runs = append(h.runs, r)
}

func (h *history) thin(now time.Duration) {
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

// upTo is how far towards an index the history has come. Raft holds committed entries back while many wait to be applied.
func (h *history) upTo(index uint64) uint64 {
	if n := len(h.runs); n > 0 {
		return min(index, h.runs[n-1].last)
	}
	return index
}

// between is the entries behind one index, up to another.
func (h *history) between(after, last uint64, now time.Duration) lag {
	if after >= last {
		return lag{}
	}
	l := lag{entries: last - after, atLeast: len(h.runs) == 0 || after < h.runs[0].after}
	if len(h.runs) > 0 {
		before, at := h.behind(after, now)
		total, _ := h.behind(last, now)
		l.bytes, l.age = total-before, max(0, now-at)
	}
	return l
}

// behind returns the bytes up to an index, and when the next entry was committed.
func (h *history) behind(index uint64, now time.Duration) (bytes uint64, at time.Duration) {
	i := sort.Search(len(h.runs), func(i int) bool { return h.runs[i].last > index })
	if i == len(h.runs) {
		return h.runs[i-1].total, now
	}
	r := h.runs[i]
	share := float64(max(index, r.after)-r.after) / float64(r.last-r.after)
	return r.before + uint64(share*float64(r.total-r.before)), r.from + time.Duration(share*float64(r.to-r.from))
}
