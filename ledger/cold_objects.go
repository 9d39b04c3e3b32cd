package ledger

import (
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// The replicated state tracks which segments have a verified object in the object store. A node
// that has uploaded an object and read it back proposes a tiered command to record it. Each replica
// then decides independently whether to remove its local file (see cold_mover.go).

// applyTiered sets the object of the recorded segment with exactly this range, and reports whether
// it did. It ignores a duplicate command, even from a second uploader. It also ignores a stale
// command for a segment that has since been compacted.
func (a *applier) applyTiered(t *command.Tiered) bool {
	next := a.l.partition.Load().withObject(t.Range, t.Root, t.Object)
	if next == nil {
		return false
	}
	a.l.partition.Store(next)
	a.l.notifyPartition()
	return true
}

// TieredCommand returns the command that records a segment's object. Propose it only after
// uploading the object and reading all of it back, because members may then remove their files.
func TieredCommand(g manifest.Segment, object manifest.Object) MaintenanceCommand {
	t := command.Tiered{Range: manifest.Range{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq}, Root: g.Root, Object: object}
	return MaintenanceCommand{Key: MaintenanceKey{Kind: command.KindTiered, First: t.FirstSeq, Last: t.LastSeq}, Data: command.EncodeTiered(&t)}
}

// Untiered returns, in seq order, the segments that this node can upload: those that have no
// object, are installed as recorded, and are not in a pending compaction.
func (l *Ledger) Untiered() []manifest.Segment { return l.segmentsWithoutObject(false) }

// UntieredInMerges returns the segments that Untiered omits because they are in a pending
// compaction. They need an object only if the compaction takes too long.
func (l *Ledger) UntieredInMerges() []manifest.Segment { return l.segmentsWithoutObject(true) }

func (l *Ledger) segmentsWithoutObject(compacting bool) (out []manifest.Segment) {
	p, state := l.partition.Load(), l.peekView().state
	for _, r := range p.recorded {
		if r.Object.Exists() || p.overlapsCompaction(manifest.Range{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq}) != compacting {
			continue
		}
		g, ok := state.Segment(r.FirstSeq)
		if ok && g.FirstSeq == r.FirstSeq && g.LastSeq == r.LastSeq && g.Root == r.Root {
			out = append(out, g)
		}
	}
	return out
}

// Objects returns the recorded segments that have objects, in seq order, as of the last applied
// command.
func (l *Ledger) Objects() []manifest.Recorded {
	var out []manifest.Recorded
	for _, r := range l.partition.Load().recorded {
		if r.Object.Exists() {
			out = append(out, r)
		}
	}
	return out
}

// Outdated returns the object of a locally evicted segment that the log has since compacted. It
// returns false if id does not name such a segment. The object is no longer repaired and may be
// deleted at any time.
func (l *Ledger) Outdated(id string) (manifest.Object, bool) {
	for _, g := range l.peekView().state.Segments {
		if g.Tier != manifest.Cold || infoOf(g).ID != id {
			continue
		}
		for _, r := range l.partition.Load().recorded {
			if r.FirstSeq <= g.FirstSeq && g.LastSeq <= r.LastSeq && r.LastSeq-r.FirstSeq > g.LastSeq-g.FirstSeq {
				return g.Object, true
			}
		}
	}
	return manifest.Object{}, false
}
