package ledger

import (
	"bytes"
	"slices"
	"sync"
)

// Segment summaries skip the keys that are deleted within a segment. A scan still has to step over
// tombstones in memtables, and over puts that a later segment deletes. The scan then records the
// key range as a gap, so that the next scan examines only the writes that came after the gap was
// recorded. A queue that is polled at its head therefore pays for each deleted job once.
const (
	// gapLookupKeys is the number of consecutive deleted keys after which a scan looks for a gap.
	// It looks again whenever that number has doubled.
	gapLookupKeys = 16
	// minGapKeys is the number of deleted keys that makes a gap worth recording.
	minGapKeys = 128
	// maxGapAge is the age, in ledger entries, at which a scan that uses a gap records that gap
	// again.
	maxGapAge = 1024
	// maxGaps limits the gaps of a ledger. The oldest one is dropped first.
	maxGaps = 1024
)

// A gap is a key range [start, end) that has no live key as of seq asOf. A nil end is unbounded.
// A gap is immutable.
type gap struct {
	start, end []byte
	asOf       uint64
}

func (g *gap) containsKey(key []byte) bool {
	return bytes.Compare(g.start, key) <= 0 && (g.end == nil || bytes.Compare(key, g.end) < 0)
}

func (g *gap) containsGap(other *gap) bool {
	return bytes.Compare(g.start, other.start) <= 0 && (g.end == nil || (other.end != nil && bytes.Compare(other.end, g.end) <= 0))
}

// A gapCache holds the gaps that recent scans have found. It is safe for concurrent use.
type gapCache struct {
	mu   sync.Mutex
	gaps []*gap // oldest first; replaced, never modified
}

// find returns the newest gap that contains key and is not newer than seq asOf, or nil.
func (c *gapCache) find(key []byte, asOf uint64) (best *gap) {
	c.mu.Lock()
	gaps := c.gaps
	c.mu.Unlock()
	for _, g := range gaps {
		if g.asOf <= asOf && (best == nil || g.asOf >= best.asOf) && g.containsKey(key) {
			best = g
		}
	}
	return best
}

// add records g and drops older gaps that g contains. Of those, it keeps the newest gap that is at
// least maxGapAge entries older than g, and all newer ones, because scans as of a slightly earlier
// seq still use them.
func (c *gapCache) add(g *gap) {
	c.mu.Lock()
	defer c.mu.Unlock()
	isReplaced := func(old *gap) bool { return old.asOf <= g.asOf && g.containsGap(old) }
	var previous *gap
	for _, old := range c.gaps {
		if isReplaced(old) && old.asOf+maxGapAge <= g.asOf && (previous == nil || old.asOf >= previous.asOf) {
			previous = old
		}
	}
	gaps := slices.DeleteFunc(slices.Clone(c.gaps), func(old *gap) bool {
		return isReplaced(old) && previous != nil && old.asOf < previous.asOf
	})
	c.gaps = append(gaps[max(0, len(gaps)+1-maxGaps):], g)
}
