package ledger

import (
	"context"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
)

// adoptableCompactions returns the recorded compactions that have an evicted input. This replica
// adopts their objects instead of building them, which costs one metadata tail each. Adoption takes
// priority even over a larger pending compaction, because the inputs' objects may be deleted from
// the store at any time.
func (v *view) adoptableCompactions(p *partition) (spans []manifest.Range) {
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

// adoptObject opens the output of a recorded compaction from its object instead of building it. It
// does so only if the output has an object and one of the inputs is evicted. Building the output
// would also read from the store, where the inputs may no longer exist.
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
	c.addCompaction(&builtCompaction{span: span, table: t, info: t.Info()})
	c.l.opts.Logger.Info("compacted segment adopted from the object store", "segment", id, "object", r.Object.Name)
	return true, nil
}
