package audit

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// An extractCheck recomputes one extract record, as docs/reference/format/extract.md defines it.
type extractCheck struct {
	*stateproof.Extract
	seq     uint64   // of the record
	entries *catalog // has the entries from First-1 to seq
	indexes *indexState
	// statusesEnd is the number of entries whose erasures count for OnlyErased.
	statusesEnd uint64
	markers     *examinedMarkers
}

// findProblem describes a false statement of the record, or returns "". The description is
// meaningless if there is an error.
func (c *extractCheck) findProblem(ctx context.Context) (string, error) {
	// Times never decrease, so one entry decides each statement about them.
	if e, err := c.entries.entry(c.Size); err != nil || e.Time < c.Until {
		return fmt.Sprintf("omits entry %d, which precedes the end of its period", c.Size), err
	}
	if c.Kind == stateproof.ExtractPeriod && c.First > 0 {
		if e, err := c.entries.entry(c.First - 1); err != nil || e.Time >= c.Since {
			return fmt.Sprintf("omits entry %d, which does not precede its period", c.First-1), err
		}
	}
	if c.Kind == stateproof.ExtractQuery {
		return c.findQueryProblem(ctx, c.compareResults)
	}
	var tree tlog.Frontier
	for _, keys := range c.Scope.Spans(c.Span) {
		if err := c.appendVersions(ctx, &tree, sstable.KeySpan(keys)); err != nil {
			return "", err
		}
	}
	return c.compareTree(&tree), nil
}

func (c *extractCheck) compareTree(tree *tlog.Frontier) string {
	if tree.Size() == c.Count && tree.Root() == c.Root {
		return ""
	}
	return fmt.Sprintf("states %d entries with root %s, but its selection has %d with root %s", c.Count, c.Root, tree.Size(), tree.Root())
}

// appendVersions appends the selected versions of a span of keys to tree.
func (c *extractCheck) appendVersions(ctx context.Context, tree *tlog.Frontier, keys sstable.KeySpan) error {
	var from []stream
	for _, t := range c.entries.overlapping(c.First, c.Size) {
		s, err := c.openCandidates(t, keys)
		if err != nil {
			return err
		}
		from = append(from, s)
	}
	var previous []byte
	return visitMerged(ctx, from, func(x *item) (bool, error) {
		if c.Kind == stateproof.ExtractVersions || c.History || (x.op == tlog.OpPut && !bytes.Equal(x.key, previous)) {
			tree.Append(x.leaf)
		}
		previous = append(previous[:0], x.key...)
		return true, nil
	})
}

// openCandidates returns the candidates in a table. If the extract covers a small part of the table, it
// finds them by seq, so that each extract of a busy tenant does not cost all of the tenant's entries.
func (c *extractCheck) openCandidates(t catalogTable, keys sstable.KeySpan) (stream, error) {
	byKey := &keyStream{table: t.Table, keys: keys, accept: c.IsCandidate}
	if covered := min(c.Size, t.last+1) - max(c.First, t.first); covered > (t.last-t.first)/4 {
		return byKey, nil
	}
	var items []item
	it := t.BySeq(sstable.SeqOptions{From: c.First, End: c.Size, KeysOnly: true, Only: &sstable.Selection{Spans: []sstable.KeySpan{keys}}})
	for it.Next() {
		if len(items) == c.entries.thresholds.SortedEntries {
			return byKey, nil
		}
		if e := it.Entry(); c.IsCandidate(&e.Record) {
			items = append(items, item{sortKey{e.Op, e.Seq, slices.Clone(e.Key)}, e.Leaf, nil})
		}
	}
	slices.SortFunc(items, func(a, b item) int { return cmp.Or(bytes.Compare(a.key, b.key), cmp.Compare(b.seq, a.seq)) })
	return &memoryStream{items}, it.Err()
}

// visitMerged passes the items of all streams to visit in segment order, until it returns false.
func visitMerged(ctx context.Context, from []stream, visit func(*item) (bool, error)) error {
	var h streamHeap
	for _, s := range from {
		if err := h.addStream(s); err != nil {
			return err
		}
	}
	for len(h) > 0 {
		if more, err := visit(h[0].head); err != nil || !more {
			return err
		}
		if err := cmp.Or(ctx.Err(), h.advanceMin()); err != nil {
			return err
		}
	}
	return nil
}
