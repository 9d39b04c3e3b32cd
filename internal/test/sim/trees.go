package sim

import (
	"math/rand/v2"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

// treeInterval is the mean time between requests for an in-memory tree.
const treeInterval = 100 * time.Millisecond

// requestTrees makes random nodes propose in-memory trees during the fault phase, as proofs would.
// The outcomes do not matter: all nodes must end with the same entries.
func (w *World) requestTrees(random *rand.Rand) {
	if !w.faults {
		return
	}
	w.runAfter(time.Duration(random.ExpFloat64()*float64(treeInterval)), func() { w.requestTrees(random) })
	r := w.nodes[random.IntN(len(w.nodes))]
	if r.node != nil && !r.node.Driver().Probe().Rebuilding {
		r.node.Driver().BeginTree(r.clock().Add(requestTimeout))
		r.scheduleStep(evTurn)
	}
}

// recordedRanges tracks the segment records of a ledger, in seq order.
type recordedRanges struct {
	end  uint64   // the seq after the last recorded range
	ends []uint64 // the earlier values of end that no later range has absorbed
}

// extend adds a range that starts at the end, or that absorbs the last ranges. It reports whether d
// is such a range.
func (r *recordedRanges) extend(d tlog.Descriptor) bool {
	for n := len(r.ends); n > 0 && r.end > d.FirstSeq; n-- {
		r.end, r.ends = r.ends[n-1], r.ends[:n-1]
	}
	if r.end != d.FirstSeq {
		return false
	}
	r.end, r.ends = d.LastSeq+1, append(r.ends, r.end)
	return true
}
