package ledger

import (
	"fmt"
	"sync"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// An archive holds the state at a seal point and the segments that currently store its entries.
// Those segments may have been compacted since, in which case the compactions and their objects
// were recorded after the seal point. A ledger restored from an archive can therefore have segments
// that its log has not recorded, and it records them again (see cold_archive.go).

// DefaultOrigin returns the checkpoint origin that a ledger uses unless Options sets another.
func DefaultOrigin(ledgerID string) string { return "scribe/" + ledgerID }

// Candidate returns the state in the manifest on disk, or nil if there is no such state. That state
// is the newest seal point whose segments are installed locally. The caller keeps the candidate
// until Archive returns a state to publish, which happens once all of the candidate's segments have
// objects.
func (l *Ledger) Candidate() *manifest.State {
	if l.rebuilding.Load() {
		return nil
	}
	if state := l.peekView().state; state.TreeSize > 0 {
		return state
	}
	return nil
}

// Archive returns the state to publish for candidate: its seal point and the segments that
// currently store its entries, all marked cold. It returns nil while any of those segments is
// unrecorded, has no object or is not installed locally. If superseded is true, a compaction spans
// the seal point, so the candidate can never be published and the caller must get a new candidate.
func (l *Ledger) Archive(candidate *manifest.State) (state *manifest.State, superseded bool, err error) {
	p, installed := l.partition.Load(), l.peekView().state
	size := candidate.TreeSize
	if size == 0 || p.size() < size {
		return nil, false, nil
	}
	if last := p.recorded[p.indexOf(size-1)]; last.LastSeq >= size {
		return nil, true, nil
	}
	out := *candidate
	out.Segments, out.Recorded, out.Merges = nil, nil, nil
	objects := make(map[manifest.Range]manifest.Recorded)
	for _, r := range p.recorded[:p.indexOf(size-1)+1] {
		g, ok := installed.Segment(r.FirstSeq)
		if !r.Object.Exists() || !ok || g.FirstSeq != r.FirstSeq || g.LastSeq != r.LastSeq || g.Root != r.Root {
			return nil, false, nil
		}
		g.Tier, g.Object, g.Bytes = manifest.Cold, r.Object, r.Object.Bytes
		out.Segments = append(out.Segments, g)
		objects[manifest.Range{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq}] = r
	}
	// Keep the records as of the seal point, to match the entries before it. Omit the objects of
	// segments compacted since then, which may have been deleted. Also omit compactions that were
	// pending; they will be decided again.
	for _, r := range candidate.Recorded {
		r.Object = manifest.Object{}
		if now, ok := objects[manifest.Range{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq}]; ok && now.Root == r.Root {
			r.Object = now.Object
		}
		out.Recorded = append(out.Recorded, r)
	}
	if err := out.Validate(); err != nil {
		return nil, false, fmt.Errorf("ledger: validate the archive state of %d entries: %w", size, err)
	}
	return &out, false, nil
}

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
// became leader. For a ledger that was not restored, it then returns only the records of the objects
// that were passed to ListVerifiedObject.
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
