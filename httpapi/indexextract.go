package httpapi

import (
	"bytes"
	"cmp"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
)

// proveFromExtract records the answer or a page of it as an extract, and sends the proof.
func (r *indexProofRequest) proveFromExtract() error {
	if r.held == nil && (r.opts.Limit > 0 || r.opts.Reverse || !r.isWhole(r.opts.Span)) {
		return badRequest("with extract=1, the parameters limit, reverse, start and end require view")
	}
	opts, err := r.extractOptions()
	if err == nil {
		err = r.c.admitScan()
	}
	if err != nil {
		return err
	}
	ctx, l := r.c.req.Context(), r.node.Ledger()
	if r.held != nil {
		p, err := l.ExtractPage(ctx, opts, r.held.Pin, r.record, r.c.read.awaitCheckpoint)
		if err != nil {
			return extractError(err)
		}
		return sendStateProof(r.c, p)
	}
	opts.AtLeast = opts.Query.Size // a file also shows that its definition is current
	e, err := l.ExtractAnswer(ctx, opts, r.record, r.cosignedCheckpoint)
	if err != nil {
		return extractError(err)
	}
	return r.send(&ledger.IndexProof{Evidence: *e, Span: r.whole, Size: opts.Query.AsOf + 1})
}

// extractOptions limits the query to the caller's keys. For a first page, it counts the uncovered documents.
func (r *indexProofRequest) extractOptions() (ledger.QueryExtractOptions, error) {
	o, size := &r.opts, r.backend.NextSeq()
	terms := index.Query{Eq: r.claim.Eq, From: r.claim.From, To: r.claim.To}
	reach := o.Definition.Reach(terms)
	opts := ledger.QueryExtractOptions{Terms: terms, Whole: r.whole, AtLeast: r.atLeast, Values: o.Values, Limit: o.Limit, Bytes: o.Bytes, Progress: o.Progress,
		Query: ledger.IndexQuery{Index: o.Definition, Span: o.Span, Supplement: r.supplement, Reach: reach.Results, Size: size,
			AsOf: min(size, cmp.Or(o.AtMost, size)) - 1, History: o.History, Reverse: o.Reverse, KeysOnly: true, Yield: r.c.turn.yield}}
	if o.Limit > 0 {
		opts.Query.MaxWork = maxQueryWork
	}
	if r.c.auth.hasPrefixes() {
		scope, isVisible := r.c.auth.scope().Narrow(o.Definition.Prefix)
		if !isVisible {
			return opts, indexNotFound(r.claim.Index)
		}
		opts.Scope, opts.Query.Prefixes = scope, scope
	}
	// The client's own state, if it gives the same answer, lets a repeated query use one extract.
	if r.held != nil && o.AtMost == 0 && r.atLeast > 0 && !r.isCurrent {
		if hasChanged, err := r.node.Ledger().HasChanged(opts.Scope, stateproof.PrefixSpan(o.Definition.Prefix), r.atLeast); err != nil {
			return opts, err
		} else if !hasChanged {
			opts.Query.AsOf = r.atLeast - 1
		}
	}
	if !r.supplement.Exists || !r.isWhole(o.Span) {
		return opts, nil
	}
	count, err := countUncovered(r.c, r.backend, opts.Query, reach.Uncovered)
	if err == nil {
		opts.Uncovered, opts.IsExact = uint64(count.uncovered), count.isExact
	}
	return opts, err
}

// isWhole reports whether s has all rows of the claim.
func (r *indexProofRequest) isWhole(s index.Span) bool {
	return bytes.Equal(s.Start, r.whole.Start) && bytes.Equal(s.End, r.whole.End)
}
