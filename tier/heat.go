package tier

import (
	"time"

	"github.com/scribe-ledger/scribe/ledger"
)

// heatWindow is the approximate period over which reads are counted.
const heatWindow = 10 * time.Minute

// heat tracks recent reads per segment. It is updated every round.
type heat struct {
	windowStart time.Time
	segments    map[uint64]*segmentHeat // by first seq
}

// segmentHeat counts the reads of one segment. A compaction's output starts at 0.
type segmentHeat struct {
	lastSeq uint64 // identifies the segment, with the first seq
	counted uint64 // the ledger's read count at the last update
	cold    bool   // the segment had no local file at the last update
	// Reads in the current and previous windows, in total and while the segment was cold.
	current, previous         uint64
	coldCurrent, coldPrevious uint64
	present                   bool // scratch flag for addReads
}

func newHeat() heat { return heat{segments: make(map[uint64]*segmentHeat)} }

// addReads adds the reads that the ledger has counted since the last call.
func (h *heat) addReads(placed []ledger.Placed, now time.Time) {
	windows := 0
	switch passed := now.Sub(h.windowStart); {
	case h.windowStart.IsZero() || passed < 0 || passed >= 2*heatWindow:
		windows, h.windowStart = 2, now
	case passed >= heatWindow:
		windows, h.windowStart = 1, h.windowStart.Add(heatWindow)
	}
	for i := range placed {
		p := &placed[i]
		s := h.segments[p.FirstSeq]
		if s == nil || s.lastSeq != p.LastSeq {
			s = &segmentHeat{lastSeq: p.LastSeq, cold: p.Cold}
			h.segments[p.FirstSeq] = s
		}
		s.present = true
		for range windows {
			s.previous, s.current, s.coldPrevious, s.coldCurrent = s.current, 0, s.coldCurrent, 0
		}
		read := p.Reads - min(s.counted, p.Reads)
		if p.Reads < s.counted { // the segment was reopened, which reset its count
			read = p.Reads
		}
		s.counted = p.Reads
		s.current += read
		if !p.Cold || !s.cold {
			s.coldCurrent, s.coldPrevious = 0, 0
		} else {
			s.coldCurrent += read
		}
		s.cold = p.Cold
	}
	for first, s := range h.segments {
		if !s.present {
			delete(h.segments, first)
		}
		s.present = false
	}
}

// resetCold clears the cold read counts of a segment that was evicted or fetched.
func (h *heat) resetCold(first uint64) {
	if s := h.segments[first]; s != nil {
		s.coldCurrent, s.coldPrevious = 0, 0
	}
}

// recentReads estimates a segment's reads in the last heatWindow, in total and while it was cold.
func (h *heat) recentReads(first uint64, now time.Time) (reads, cold uint64) {
	s := h.segments[first]
	if s == nil {
		return 0, 0
	}
	part := 1 - min(1, max(0, float64(now.Sub(h.windowStart))/float64(heatWindow)))
	return s.current + uint64(part*float64(s.previous)), s.coldCurrent + uint64(part*float64(s.coldPrevious))
}
