package ledger

import (
	"math/bits"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

const (
	// DefaultFanIn is the usual Limits.FanIn.
	DefaultFanIn = 4
	// MaxFanIn bounds how many segments become one: each is read through a block of its own.
	MaxFanIn = 64
)

// partitionPart is a recorded segment, as the plan sees it.
type partitionPart struct {
	manifest.Range
	bytes uint64
	free  bool // it may be merged: it is here as it was recorded, and no merge of it is pending
}

// compactionLimits bound what a plan merges.
type compactionLimits struct {
	FanIn      int    // the fewest segments that become one
	MaxFanIn   int    // the most
	MaxBytes   uint64 // of the segment that is made
	MaxEntries uint64
}

// planCompaction says which neighbours should be merged, at most room merges, the most useful first. It depends on nothing but
// its arguments.
//
// Neighbours are merged when none of them is large compared with all together: their sum is at least three quarters of FanIn
// times the largest. So each merge puts its entries into a segment that is larger by that factor, and an entry is written no
// more often than the logarithm of the ledger's size. Where nothing more can be merged, sizes mostly fall from the old end to
// the new, so that the number of segments grows with the logarithm, too. Sizes in an unlucky order could leave more segments;
// so MaxFanIn neighbours are merged whatever their sizes. The merge with the smallest segments comes first: it costs least
// and removes the most segments.
func planCompaction(parts []partitionPart, limits compactionLimits, room int) []manifest.Range {
	parts = append([]partitionPart(nil), parts...)
	var out []manifest.Range
	for len(out) < room {
		from, n := bestWindow(parts, limits)
		if n == 0 {
			break
		}
		out = append(out, span(parts[from:from+n]))
		for i := range n {
			parts[from+i].free = false
		}
	}
	return out
}

func span(parts []partitionPart) manifest.Range {
	return manifest.Range{FirstSeq: parts[0].FirstSeq, LastSeq: parts[len(parts)-1].LastSeq}
}

// bestWindow returns where the best merge begins, and how many segments it has; 0 for none.
func bestWindow(parts []partitionPart, limits compactionLimits) (from, n int) {
	bestTier := 0
	for i := range parts {
		var total, largest uint64
		for k := 1; k <= limits.MaxFanIn && i+k <= len(parts); k++ {
			p := &parts[i+k-1]
			total += p.bytes
			largest = max(largest, p.bytes)
			if !p.free || total > limits.MaxBytes || p.LastSeq-parts[i].FirstSeq >= limits.MaxEntries {
				break
			}
			if k < limits.FanIn || k < limits.MaxFanIn && 4*total < 3*uint64(limits.FanIn)*largest {
				continue
			}
			// Of two windows with the same tier and length the first one stays, which is the oldest.
			if tier := bits.Len64(largest); n == 0 || tier < bestTier || tier == bestTier && k > n {
				from, n, bestTier = i, k, tier
			}
		}
	}
	return from, n
}

// planFullCompaction says which neighbours should be merged so that as few segments are left as the limits allow, the oldest first.
func planFullCompaction(parts []partitionPart, limits compactionLimits, room int) []manifest.Range {
	var out []manifest.Range
	for i := 0; i < len(parts) && len(out) < room; {
		n, total := 0, uint64(0)
		for n < limits.MaxFanIn && i+n < len(parts) {
			p := &parts[i+n]
			total += p.bytes
			if !p.free || total > limits.MaxBytes || p.LastSeq-parts[i].FirstSeq >= limits.MaxEntries {
				break
			}
			n++
		}
		if n > 1 {
			out = append(out, span(parts[i:i+n]))
		}
		i += max(n, 1)
	}
	return out
}

// Parts returns the recorded segments with what this replica knows of them. A segment that is not here in exactly this
// form, because it is still to be built or because the log is being replayed, is not free.
func (p *partition) Parts(state *manifest.State) []partitionPart {
	out := make([]partitionPart, len(p.Recorded))
	segments, merges := state.Segments, p.Merges
	for i, r := range p.Recorded {
		out[i].Range = manifest.Range{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq}
		for len(segments) > 0 && segments[0].LastSeq < r.FirstSeq {
			segments = segments[1:]
		}
		for len(merges) > 0 && merges[0].LastSeq < r.FirstSeq {
			merges = merges[1:]
		}
		if len(segments) == 0 {
			continue
		}
		g := &segments[0]
		out[i].bytes = g.Bytes
		out[i].free = g.FirstSeq == r.FirstSeq && g.LastSeq == r.LastSeq &&
			(len(merges) == 0 || merges[0].FirstSeq > r.LastSeq)
	}
	return out
}
