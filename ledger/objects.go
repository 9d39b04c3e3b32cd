package ledger

import (
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// The replicated state says which segments have a verified object in the object store. Whoever has uploaded an object, and
// read it back, has the log record it (a tiered command). From then on each replica may remove its own file (mover.go), and
// whether it does is its own affair.

// applyTiered gives the recorded segment of exactly these entries its object, if it has none. Otherwise the command was
// proposed twice, by two uploaders, or too late: the segment is part of a merged one by now.
func (a *applier) applyTiered(t *command.Tiered) bool {
	next := a.l.partition.Load().WithObject(t.Range, t.Root, t.Object)
	if next == nil {
		return false
	}
	a.l.partition.Store(next)
	a.l.notifyPartition()
	return true
}

// TieredWant is the want to record that a segment has its object. Whoever has uploaded the object and read all of it back
// proposes it: from then on members may remove their own files.
func TieredWant(g manifest.Segment, object manifest.Object) Want {
	t := command.Tiered{Range: manifest.Range{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq}, Root: g.Root, Object: object}
	return Want{Key: WantKey{Kind: command.KindTiered, First: t.FirstSeq, Last: t.LastSeq}, Data: command.EncodeTiered(&t)}
}

// Untiered returns the segments that need an object and can get it from here, by ascending seq: recorded, installed here as
// they were recorded, and not about to be merged.
func (l *Ledger) Untiered() []manifest.Segment { return l.untiered(false) }

// UntieredInMerges returns the segments that Untiered leaves out because they are about to be merged. They need an object
// only if the merge takes too long.
func (l *Ledger) UntieredInMerges() []manifest.Segment { return l.untiered(true) }

func (l *Ledger) untiered(merging bool) (out []manifest.Segment) {
	p, state := l.partition.Load(), l.peek().state
	for _, r := range p.Recorded {
		if r.Object.Exists() || p.Merging(manifest.Range{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq}) != merging {
			continue
		}
		g, ok := state.Segment(r.FirstSeq)
		if ok && g.FirstSeq == r.FirstSeq && g.LastSeq == r.LastSeq && g.Root == r.Root {
			out = append(out, g)
		}
	}
	return out
}

// Objects returns the recorded segments that have objects, by ascending seq, as of the last applied command.
func (l *Ledger) Objects() []manifest.Recorded {
	var out []manifest.Recorded
	for _, r := range l.partition.Load().Recorded {
		if r.Object.Exists() {
			out = append(out, r)
		}
	}
	return out
}

// Outdated returns the object of a segment that this member has evicted and the log has merged away; false when that is not
// so. Nobody repairs such an object any more, and it may be removed from the store at any time.
func (l *Ledger) Outdated(id string) (manifest.Object, bool) {
	for _, g := range l.peek().state.Segments {
		if g.Tier != manifest.Cold || infoOf(g).ID != id {
			continue
		}
		for _, r := range l.partition.Load().Recorded {
			if r.FirstSeq <= g.FirstSeq && g.LastSeq <= r.LastSeq && r.LastSeq-r.FirstSeq > g.LastSeq-g.FirstSeq {
				return g.Object, true
			}
		}
	}
	return manifest.Object{}, false
}
