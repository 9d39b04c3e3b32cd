package ledger

import (
	"context"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
)

// adoptableMerges returns the recorded merges that have an evicted input. This replica adopts their
// objects instead of building them, which costs one metadata tail each. Adoption takes priority
// even over a larger pending merge, because the inputs' objects may be deleted from the store at
// any time.
func (v *view) adoptableMerges(p *partition) (spans []manifest.Range) {
	at := 0
	for _, r := range p.recorded {
		if !r.Object.Exists() {
			continue
		}
		for at < len(v.tables) && v.tables[at].last < r.FirstSeq {
			at++
		}
		for i := at; i < len(v.tables) && v.tables[i].last <= r.LastSeq; i++ {
			if t := v.tables[i]; t.isCold() && (t.first != r.FirstSeq || t.last != r.LastSeq) {
				spans = append(spans, manifest.Range{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq})
				break
			}
		}
	}
	return spans
}

// adoptObject opens a recorded merge from its object, if it has one and an input is evicted.
// Building it would also read from the store, where the inputs may no longer exist.
func (c *compactor) adoptObject(r manifest.Recorded, inputs []*table) (done bool, err error) {
	if !r.Object.Exists() || !slices.ContainsFunc(inputs, (*table).isCold) {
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
	if !c.isStillNeeded(span, inputs) {
		t.release()
		return true, nil
	}
	c.addMerge(&builtMerge{span: span, table: t, info: t.Info()})
	c.l.opts.Logger.Info("merged segment adopted from the object store", "segment", id, "object", r.Object.Name)
	return true, nil
}
