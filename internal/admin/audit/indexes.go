package audit

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/sstable"
)

// maxIndexPasses limits the passes of one step. Three suffice unless indexes change meanwhile: one
// to notice missed definitions, one to find them, and one to compare their rows.
const maxIndexPasses = 4

// withIndexes runs a pass over the new entries of source, and then checks the indexes. If they have
// changed and a recount is not possible, that requires further passes over all entries.
func (a *Auditor) withIndexes(ctx context.Context, source Source, pass func() (*Report, error)) (*Report, error) {
	var newKeys []string
	for n := 1; ; n++ {
		r, err := pass()
		if r.NewKeys == nil {
			r.NewKeys = newKeys
		}
		if err != nil || !a.hasVerifiedAll(r) || r.NoValues || a.state.indexes == nil {
			return r, err
		}
		if err := a.recountIfOutdated(ctx, source, r); err != nil {
			return r, err
		}
		s := a.state.indexes
		switch {
		case s.Invalid != nil && s.FromStart:
			r.add(Finding{Kind: KindIndex, File: source.Name(), Seq: s.Invalid, Problem: "the entry has a key that is " +
				"reserved for the ledger, but is not a valid definition or row of an index, nor a valid status: " +
				"proofs of queries, ranges and erasures may be false"})
			return r, nil
		case s.Invalid == nil && !s.Outdated:
			s.report(r, source.Name())
			return r, nil
		case n == maxIndexPasses:
			return r, errors.New("indexes were added or dropped during each pass of the audit; run it again")
		}
		newKeys = r.NewKeys
		a.state.restart()
	}
}

// recountIfOutdated corrects the balances after the pass of r, if that is necessary and possible. It
// returns an error only if it cannot save the result.
func (a *Auditor) recountIfOutdated(ctx context.Context, source Source, r *Report) error {
	s := a.state.indexes
	if !s.Outdated || s.Invalid != nil {
		return nil
	}
	c := recount{catalog: &a.catalog, source: source, before: r.talliedIndexes, from: r.Before, size: r.Checkpoint.Size}
	corrected, err := c.run(ctx, s)
	if err != nil {
		// The state stays outdated, so the caller reads all entries, which reports any lasting problem.
		return nil
	}
	a.state.indexes = corrected
	return a.saveState()
}

// A searchableFeed is a Feed that can find entries by their keys, without reading the others.
type searchableFeed interface {
	// SystemEntries returns the first system entries whose keys have a prefix.
	SystemEntries(ctx context.Context, prefix string, limit uint64) iter.Seq2[*sstable.Entry, error]
	// EntriesWithPrefix returns the entries from a seq on whose keys have a prefix, in seq order.
	EntriesWithPrefix(ctx context.Context, prefix string, from uint64) iter.Seq2[*sstable.Entry, error]
}

// previewIndexes returns the state with which one pass from entry 0 can check the indexes, or nil. Each
// entry is proven here, and the pass notices an omitted one.
func previewIndexes(ctx context.Context, feed searchableFeed, p *treeCursor) *indexState {
	const maxChanges = 1000
	declarations := string(index.DeclarationKey(0))
	t, seqs := rowTally{to: p.to.Size}, []uint64(nil)
	for prefix, limit := range map[string]uint64{system.DefinitionPrefix: maxChanges, declarations[:len(declarations)-5]: maxChanges, erasure.StoreKey: 1} {
		for e, err := range feed.SystemEntries(ctx, prefix, limit) {
			if err != nil || e.Seq >= p.to.Size {
				break
			}
			e.ValueSize, e.ValueHash = uint64(len(e.Value)), sha256.Sum256(e.Value)
			if isSigned, _ := p.isSignedLeaf(ctx, e.Seq, new(new(leafHasher).hashRecord(&e.Record))); !isSigned {
				return nil
			}
			t.add(e)
			seqs = append(seqs, e.Seq)
		}
	}
	s := (*indexState)(nil).with(&t, 0).restarted()
	if s != nil {
		s.Previewed, s.FromStart = seqs, false
	}
	return s
}

// report adds a finding for each index whose rows do not match its documents, and for a status that
// undoes an erasure or ignores a hold. An index that was never ready is not reported, because it
// never claimed to be complete.
func (s *indexState) report(r *Report, file string) {
	if s.Reversal != nil {
		r.add(reversalFinding(file, *s.Reversal))
	}
	for i := range s.Indexes {
		x := &s.Indexes[i]
		if x.Ready == nil {
			continue
		}
		r.Indexes++
		x.Balance.report(r, file, "index "+x.Name, *x.Ready)
		for _, supplement := range x.Supplements {
			supplement.Balance.report(r, file, "the supplement of index "+x.Name, supplement.Declared)
		}
	}
}

// report adds a finding unless the rows that were declared complete at the seq ready are balanced.
func (b *rowBalance) report(r *Report, file, subject string, ready uint64) {
	f := Finding{Kind: KindIndex, File: file, Seq: b.onlyDocument(), Subject: fmt.Sprint(subject, " at ", ready)}
	switch {
	case b.Rows > 0:
		f.Problem = fmt.Sprintf("lacks rows that its documents need (%d), so queries omit documents", b.Rows)
	case b.Rows < 0:
		f.Problem = fmt.Sprintf("has rows that no document needs (%d), so queries may return wrong documents", -b.Rows)
	case b.Hash != [2]uint64{}:
		f.Problem = "has rows that do not match their documents, so queries may be wrong"
	case b.Late > ready:
		f.Seq, f.Problem = &b.Late, "got this row after its document, so earlier queries may have omitted the document"
	default:
		return
	}
	f.Problem = subject + " " + f.Problem
	r.add(f)
}
