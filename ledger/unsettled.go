package ledger

import (
	"sync"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// A ledger that was restored from its archive begins at a seal point, and the log behind it is lost. With it were lost the
// records of the segments that were sealed last or merged since. The leader proposes these records again, so that the ledger's
// own entries account for every segment, as proofs of absence need it.
//
// With a complete log no record is missing: a segment is installed only after the log has recorded it. While the log is
// replayed, an installed segment may not be recorded yet, so the caller of Unsettled waits until the replay is done.

// unsettledCache keeps the missing records of one state and one partition, since Unsettled is called more often than these
// change.
type unsettledCache struct {
	mu        sync.Mutex
	state     *manifest.State
	partition *partition
	todo      missingSegments
}

// Unsettled returns what a restored ledger needs to have in the log: the records of its segments, and that they have objects.
// It may be called once everything is applied that was committed before this node became the leader. In a ledger that was not
// restored it then returns nil.
func (l *Ledger) Unsettled() (out []Want) {
	if l.absent.Load() {
		return nil
	}
	p, state := l.partition.Load(), l.peek().state
	u := &l.plans.unsettled
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.state != state || u.partition != p {
		u.state, u.partition, u.todo = state, p, p.Missing(state.Segments)
	}
	out = mergeWants(u.todo.Merges)
	for _, g := range u.todo.Records {
		out = append(out, RecordWant(descriptorOf(infoOf(g))))
	}
	for _, g := range u.todo.Objects {
		out = append(out, TieredWant(g, g.Object))
	}
	return out
}
