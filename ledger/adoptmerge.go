package ledger

import (
	"context"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
)

// adoptable returns the recorded merges that this replica takes from the store instead of building them: those with an input
// that is only in the store. That costs one meta tail each. It comes first, even where a larger merge is pending, because the
// objects of the inputs may be removed from the store at any time.
func (v *view) adoptable(p *partition) (spans []manifest.Range) {
	at := 0
	for _, r := range p.Recorded {
		if !r.Object.Exists() {
			continue
		}
		for at < len(v.tables) && v.tables[at].last < r.FirstSeq {
			at++
		}
		for i := at; i < len(v.tables) && v.tables[i].last <= r.LastSeq; i++ {
			if t := v.tables[i]; t.cold() && (t.first != r.FirstSeq || t.last != r.LastSeq) {
				spans = append(spans, manifest.Range{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq})
				break
			}
		}
	}
	return spans
}

// adoptObject takes a recorded merge from the store, if it has an object and one of its inputs is only there. To build it
// would take reads of the store as well, and the inputs may be gone from it.
func (c *compactor) adoptObject(r manifest.Recorded, inputs []*table) (done bool, err error) {
	if !r.Object.Exists() || !slices.ContainsFunc(inputs, (*table).cold) {
		return false, nil
	}
	id := tlog.SegmentID(r.FirstSeq, r.LastSeq)
	g := manifest.Segment{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq, Entries: r.LastSeq - r.FirstSeq + 1, Root: r.Root,
		Object: r.Object}
	t, err := c.l.segments.fetchMeta(context.Background(), c.l.dir.metaFile(id), g)
	if err != nil {
		return true, err
	}
	span := manifest.Range{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq}
	c.l.manifestMu.Lock()
	defer c.l.manifestMu.Unlock()
	if !c.stillWanted(span, inputs) {
		t.release()
		return true, nil
	}
	c.addMerge(&builtMerge{span: span, table: t, info: t.Info()})
	c.l.opts.Logger.Info("merged segment taken from the object store", "segment", id, "object", r.Object.Name)
	return true, nil
}
