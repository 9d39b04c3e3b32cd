package audit

import (
	"errors"
	"fmt"
)

// maxIndexPasses limits the passes of one step. Three suffice unless indexes change meanwhile: one
// to notice missed definitions, one to find them, and one to compare their rows.
const maxIndexPasses = 4

// withIndexes runs a pass over the new entries of source, and then checks the indexes. That can
// require further passes over all entries.
func (a *Auditor) withIndexes(source Source, pass func() (*Report, error)) (*Report, error) {
	var newKeys []string
	for n := 1; ; n++ {
		r, err := pass()
		if r.NewKeys == nil {
			r.NewKeys = newKeys
		}
		s := a.state.indexes
		switch {
		case err != nil || !r.Clean() || r.Behind || r.NoValues || s == nil:
			return r, err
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
		clear(a.statuses)
		if err := a.runs.close(); err != nil {
			return r, err
		}
	}
}

// report adds a finding for each index whose rows do not match its documents, and for a status that
// undoes an erasure or ignores a hold. An index that was never ready is not reported, because it
// never claimed to be complete.
func (s *indexState) report(r *Report, file string) {
	if s.Reversal != nil {
		r.add(Finding{Kind: KindInvariant, File: file, Seq: s.Reversal,
			Problem: "this status of a subject undoes an erasure, or erases despite a legal hold"})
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
	f := Finding{Kind: KindIndex, File: file, Seq: b.onlyDocument()}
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
