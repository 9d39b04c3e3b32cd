package audit

import (
	"cmp"
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// runStep runs the passes over the entries of source, and then checks the extract records among them.
// Queries are recomputed from rows, so the indexes must have been checked first.
func (a *Auditor) runStep(ctx context.Context, source Source, pass func() (*Report, error)) (*Report, error) {
	r, err := a.withIndexes(source, pass)
	if err != nil || !r.Clean() || r.Behind || a.state.nextExtract == nil {
		return r, err
	}
	err = a.checkExtracts(ctx, source, r)
	if f, ok := errors.AsType[*Finding](err); ok {
		r.add(*f)
		r.More, err = true, nil
	}
	return r.finishWithError(errors.Join(err, a.catalog.dropIfLarge()))
}

// checkExtracts checks the extract records from the state's nextExtract on. That never moves past a
// false record, so each later step reports it again.
func (a *Auditor) checkExtracts(ctx context.Context, source Source, r *Report) error {
	from, end := *a.state.nextExtract, r.Checkpoint.Size
	if err := a.loadCatalog(ctx, source, r.Checkpoint, from); err != nil {
		return err
	}
	for _, t := range a.catalog.overlapping(from, end) {
		err := visitExtracts(ctx, t, from, func(seq uint64, x *stateproof.Extract) error {
			if x.Kind == stateproof.ExtractQuery && a.opts.NoValues {
				a.state.NoValues = true // The definition is a value, so the next audit with values starts again.
				return nil
			}
			if r.More = len(r.Findings) == maxReported; r.More {
				return nil
			}
			r.Extracts++
			problem, err := (&extractCheck{x, seq, &a.catalog, a.state.indexes}).findProblem(ctx)
			if err == nil && problem != "" {
				r.add(Finding{Kind: KindExtract, File: source.Name(), Seq: &seq,
					Problem: "the extract record " + problem + ": proofs and evidence files that use it may be false"})
			}
			return err
		})
		if err == nil && r.Clean() {
			if a.state.nextExtract = nil; t.last+1 < end {
				a.state.nextExtract = new(t.last + 1)
			}
			err = a.saveState()
		}
		if err != nil || r.More {
			return err
		}
	}
	return nil
}

// loadCatalog loads the entries from seq from on, and the earlier ones that their extracts cover.
func (a *Auditor) loadCatalog(ctx context.Context, source Source, to tlog.Checkpoint, from uint64) error {
	l := &catalogLoader{catalog: &a.catalog, source: source, to: to, noValues: a.opts.NoValues}
	if err := l.dropSmallTail(to.Size); err != nil {
		return err
	}
	// Continue the last table if it is near, rather than leave a gap for another small table.
	first := from
	if n := len(l.tables); n > 0 && l.tables[n-1].last+bucketEntries >= from {
		first = min(from, l.tables[n-1].last+1)
	}
	if err := l.load(ctx, first, to.Size); err != nil {
		return err
	}
	for _, t := range l.overlapping(from, to.Size) {
		if err := visitExtracts(ctx, t, from, func(_ uint64, x *stateproof.Extract) error {
			if x.Kind != stateproof.ExtractQuery || !l.noValues {
				first = min(first, max(x.First, 1)-1) // a period states the time of the previous entry
			}
			return nil
		}); err != nil {
			return err
		}
	}
	return l.load(ctx, first, from)
}

// visitExtracts calls visit for the extract records of t from seq from on, in order.
func visitExtracts(ctx context.Context, t catalogTable, from uint64, visit func(uint64, *stateproof.Extract) error) error {
	keys := sstable.KeySpan(stateproof.PrefixSpan(stateproof.ExtractPrefix))
	it := t.BySeq(sstable.SeqOptions{From: from, KeysOnly: true, Only: &sstable.Selection{Spans: []sstable.KeySpan{keys}}})
	for ctx.Err() == nil && it.Next() {
		if x := stateproof.ParseExtract(&it.Entry().Record); x != nil {
			if err := visit(it.Entry().Seq, x); err != nil {
				return err
			}
		}
	}
	return cmp.Or(ctx.Err(), it.Err())
}
