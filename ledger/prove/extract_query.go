package prove

import (
	"cmp"
	"context"
	"crypto/sha256"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
)

// QueryExtractOptions specifies the extract of an index query.
type QueryExtractOptions struct {
	// Query reads the requested rows. Its AsOf must be below its Size, and it must see only the keys of Scope.
	Query ledger.IndexQuery
	Scope stateproof.Scope
	Terms index.Query
	// Uncovered is the number of documents that the query does not cover, or a lower bound unless IsExact is set.
	Uncovered uint64
	IsExact   bool
	// IsOnlyErased states that all of those documents are erased.
	IsOnlyErased bool

	Values bool
	// Limit, if not 0, ends the page after that many results, or once their records and values have Bytes.
	Limit, Bytes int
	Progress     func(EvidenceSize) error // as in EvidenceOptions
}

// ExtractAnswer records the answer to a query as an extract, and returns its evidence. It returns the
// errors of QueryIndex, opts.Progress and record, and ErrNoExtract. The query must read all its rows,
// forward and without a limit.
func (pr *Prover) ExtractAnswer(ctx context.Context, opts QueryExtractOptions, record ExtractRecorder, cover Cover) (*Evidence, error) {
	x, s, err := pr.selectAnswer(&opts)
	if err != nil {
		return nil, err
	}
	return pr.recordEvidence(ctx, x, s, record, cover)
}

// selectAnswer returns the results of a query, and their extract without its tree.
func (pr *Prover) selectAnswer(opts *QueryExtractOptions) (*stateproof.Extract, *extractResult, error) {
	q := &opts.Query
	// An earlier record of the same answer would not show that the definition is still current.
	s := &extractResult{values: opts.Values, progress: opts.Progress, minSeq: q.Size}
	_, err := pr.readAnswer(opts, s)
	if err := cmp.Or(err, s.report()); err != nil {
		return nil, nil, err
	}
	cutoff, err := pr.peekEntry(min(q.AsOf+1, q.Size-1))
	if err != nil {
		return nil, nil, err
	}
	x := &stateproof.Extract{Kind: stateproof.ExtractQuery, History: q.History, Scope: opts.Scope,
		Size: q.AsOf + 1, Until: cutoff.Time, Index: q.Index.Name, Definition: sha256.Sum256(q.Index.Encode(true)),
		Eq: opts.Terms.Eq, From: opts.Terms.From, To: opts.Terms.To, Uncovered: opts.Uncovered, Exact: opts.IsExact, OnlyErased: opts.IsOnlyErased}
	x.Supplement = index.SupplementNumber(q.Supplement)
	return x, s, nil
}

// readAnswer adds one page of results to s, and returns its bounds. They depend only on visible rows.
func (pr *Prover) readAnswer(opts *QueryExtractOptions, s *extractResult) (page index.Span, _ error) {
	it, err := pr.ledger.QueryIndex(opts.Query)
	if err != nil {
		return page, err
	}
	defer it.Close()
	page = opts.Query.Span
	for last := []byte(nil); it.Next(); last = it.Row() {
		isFull := opts.Limit > 0 && last != nil && (len(s.records) == opts.Limit || s.size.LeafBytes+s.size.ValueBytes >= opts.Bytes)
		switch {
		case isFull && opts.Query.Reverse:
			return index.Span{Start: separateRows(it.Row(), last), End: page.End}, nil
		case isFull:
			return index.Span{Start: page.Start, End: separateRows(last, it.Row())}, nil
		}
		if err := s.add(it.Entry()); err != nil {
			return page, err
		}
	}
	if it.IsTruncated() && opts.Query.Reverse {
		page.Start = it.Rest().End
	} else if it.IsTruncated() {
		page.End = it.Rest().Start
	}
	return page, it.Err()
}

// separateRows returns the shortest prefix of high that is greater than low. It keeps the bounds of a
// page short.
func separateRows(low, high []byte) []byte {
	n := 0
	for n < len(low) && low[n] == high[n] {
		n++
	}
	return high[:n+1]
}
