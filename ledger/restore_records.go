package ledger

import (
	"sync"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// A ledger restored from an archive starts at a seal point, and the log after that point is lost.
// The lost entries include the records of the last sealed segments and of later compactions. The
// leader proposes these records again, because proofs of absence require a record for every
// segment.
//
// With a complete log no record is missing, since a segment is installed only after it is recorded.
// During log replay, however, an installed segment may not be recorded yet, so callers of
// RestoreCommands must wait for replay to finish.

// missingCache caches the missing records for one state and partition, because RestoreCommands is
// called more often than they change.
type missingCache struct {
	mu        sync.Mutex
	state     *manifest.State
	partition *partition
	todo      missingSegments
}

// RestoreCommands returns the commands that a restored ledger needs in order to record its segments
// and their objects. Call it only after applying everything that was committed before this node
// became leader. It then returns nil for a ledger that was not restored.
func (l *Ledger) RestoreCommands() (out []MaintenanceCommand) {
	if l.rebuilding.Load() {
		return nil
	}
	p, state := l.partition.Load(), l.peekView().state
	u := &l.missing
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.state != state || u.partition != p {
		u.state, u.partition, u.todo = state, p, p.findMissing(state.Segments)
	}
	out = compactionCommands(u.todo.Merges)
	for _, g := range u.todo.Records {
		out = append(out, RecordCommand(descriptorOf(infoOf(g))))
	}
	for _, g := range u.todo.Objects {
		out = append(out, TieredCommand(g, g.Object))
	}
	return out
}
