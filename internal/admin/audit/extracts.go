package audit

import (
	"cmp"
	"context"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/sstable"
)

// checkExtracts checks the extract records and the subjects' statuses from the state's nextExtract on.
func (a *Auditor) checkExtracts(ctx context.Context, l *catalogLoader, r *Report) error {
	for a.state.nextExtract != nil {
		entries, end, err := l.readStatements(ctx, *a.state.nextExtract)
		for i := 0; i < len(entries) && err == nil; i++ {
			if x := stateproof.ParseExtract(&entries[i].Record); x != nil {
				err = a.checkExtract(ctx, l, &extractCheck{x, entries[i].Seq, l.catalog, a.state.indexes, entries[i].Seq, &l.markers}, r)
			} else if a.opts.NoValues {
				a.state.NoValues = true // The next audit with values starts again.
			} else {
				err = l.checkStatus(ctx, &entries[i], r)
			}
		}
		if err != nil {
			return err
		}
		a.state.nextExtract = nil
		if end < l.to.Size {
			a.state.nextExtract = &end
		}
		if err := cmp.Or(a.saveFindings(r), ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

func (a *Auditor) checkExtract(ctx context.Context, l *catalogLoader, c *extractCheck, r *Report) error {
	if c.Kind == stateproof.ExtractQuery && !a.canCheckQueries() {
		a.state.NoValues = a.opts.NoValues
		return nil
	}
	if err := l.load(ctx, max(c.First, 1)-1, c.seq); err != nil { // a period states the time of the previous entry
		return err
	}
	r.Extracts++
	problem, err := c.findProblem(ctx)
	if err != nil {
		return err
	}
	f := Finding{Kind: KindExtract, File: l.source.Name(), Seq: new(c.seq)}
	if problem == "" {
		a.noteProvenTrue(r, f)
		return nil
	}
	f.Problem = "the extract record " + problem + ": proofs and evidence files that use it may be false"
	r.addBounded(f)
	return nil
}

// readStatements returns the entries in [from, end) with the key of an extract record or a status. It
// chooses end so that they fit in memory.
func (l *catalogLoader) readStatements(ctx context.Context, from uint64) (entries []sstable.Entry, end uint64, _ error) {
	if err := l.load(ctx, from, l.to.Size); err != nil {
		return nil, 0, err
	}
	t := l.tables[l.search(from)]
	it := t.BySeq(sstable.SeqOptions{From: from, Only: &sstable.Selection{Spans: []sstable.KeySpan{
		sstable.KeySpan(stateproof.PrefixSpan(stateproof.ExtractPrefix)), sstable.KeySpan(stateproof.PrefixSpan(system.StatusPrefix))}}})
	for it.Next() {
		if len(entries) == l.thresholds.SortedEntries {
			return entries, it.Entry().Seq, nil
		}
		entries = append(entries, *catalogEntry(it.Entry(), it.Entry().Leaf))
	}
	return entries, t.last + 1, it.Err()
}
