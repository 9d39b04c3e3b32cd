package client

import (
	"cmp"
	"context"
	"encoding/base64"
	"net/http"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

// changesCall returns a request to /v1/proof/changes for the client's pin.
func changesCall(q query) func(stateproof.Held) *call {
	return func(held stateproof.Held) *call {
		view := base64.RawURLEncoding.EncodeToString((&stateproof.Held{Pin: held.Pin}).Append(nil))
		return &call{method: http.MethodGet, target: "/v1/proof/changes" + q.String() + "&view=" + view, limit: maxProofPageBytes}
	}
}

// proveChanges returns the visible puts and deletes of a prefix in seq order, from seq from up to
// next. That is greater than from, but can be less than atLeast, which must exist.
func (sp *stateProver) proveChanges(ctx context.Context, prefix string, from, atLeast uint64) (_ []tlog.Record, next uint64, _ error) {
	var q query
	if prefix != "" {
		q.add("prefix", prefix)
	}
	q.addUint("from", from)
	q.addUint("at_least", atLeast)
	s, _, err := sp.exchangeExtracts(ctx, stateproof.ExtractVersions, changesCall(q))
	if err != nil {
		return nil, 0, err
	}
	records, err := s.Selected()
	if err != nil || s.Extract.First != from || s.Size <= from {
		return nil, 0, invalidProof("document", "the proof does not list the changes from entry %d", from)
	}
	slices.SortFunc(records, func(a, b tlog.Record) int { return cmp.Compare(a.Seq, b.Seq) })
	return records, s.Size, sp.checkScope(ctx, s.Extract, stateproof.PrefixSpan(prefix))
}

// proveSizeAt returns the number of entries whose time is at or before t.
func (sp *stateProver) proveSizeAt(ctx context.Context, t time.Time) (uint64, error) {
	var q query
	AsOfTime(t).addTo(&q)
	known := sp.c.own.knownSize()
	s, _, err := sp.exchangeExtracts(ctx, stateproof.ExtractPeriod, changesCall(q))
	if err != nil {
		return 0, err
	}
	x, end := s.Extract, t.UnixMicro()+1
	switch {
	case x.First != x.Size || x.Since > end || x.Until < end && x.Size < known:
		return 0, invalidProof("document", "the proof does not show which entries precede %v", t)
	case x.Until < end: // No later entry exists yet.
		return x.Size, sp.checkExtractAge(s)
	}
	return x.Size, nil
}

// selectFromExtracts is like keyProver.proveSelected.
func (sp *stateProver) selectFromExtracts(ctx context.Context, key string, sel Selector, consistency Consistency, withValue bool) (_ *selection, err error) {
	r := stateproof.Request{Values: withValue, AsOf: sel.before()}
	if sel.isExact() {
		r.AsOf = sel.seq + 1
	} else if sel.isByTime() {
		if r.AsOf, err = sp.proveSizeAt(ctx, sel.time); err != nil {
			return nil, err
		}
		r.AsOf = max(r.AsOf, 1)
	}
	found, err := sp.selectKeys(ctx, []string{key}, r, consistency)
	if err != nil {
		return nil, err
	}
	s := &found.selections[0]
	if s.record != nil && !sel.canSelect(s.record) {
		s.record = nil
	}
	return s, nil
}

// latestFromExtracts is like keyProver.proveLatest.
func (sp *stateProver) latestFromExtracts(ctx context.Context, key string, o LatestOptions) (*Latest, error) {
	found, err := sp.selectKeys(ctx, []string{key}, stateproof.Request{WholeLedger: o.AsOf > 0}, o.Consistency)
	if err != nil {
		return nil, err
	}
	if found.size < o.AsOf {
		return nil, shortProofError(found.size, o.AsOf)
	}
	s := &found.selections[0]
	return &Latest{AsOf: found.size, Newest: s.record, Checkpoint: s.proven.Checkpoint}, nil
}

// completeFromExtracts implements verifyRange.
func (sp *stateProver) completeFromExtracts(ctx context.Context, o *CompleteOptions, claim CompleteClaim, isList bool, yield func(*Complete) bool) error {
	rest := stateproof.Range{Span: stateproof.Span{Start: []byte(claim.Start), End: []byte(claim.End)}, Limit: min(o.pageSize(), stateproof.MaxLimit)}
	r := stateproof.Request{AsOf: claim.atMost, WholeLedger: o.AsOf > 0}
	for hasRest, consistency := true, o.Consistency; hasRest; consistency = (Consistency{}) {
		r.Ranges = []stateproof.Range{rest}
		s, err := sp.prove(ctx, &r, consistency)
		if err != nil {
			return err
		}
		if want := min(o.AsOf, cmp.Or(r.AsOf, o.AsOf)); s.Size < want {
			return shortProofError(s.Size, want)
		}
		if !isList && !s.Covers(rest.Span, nil) {
			return &scopeError{&Error{Endpoint: sp.c.describe(), Status: http.StatusForbidden, Code: CodeForbidden,
				Detail: "the range extends beyond the prefixes that your access key allows"}}
		}
		p := &Complete{Start: string(rest.Start), End: claim.End, AsOf: s.Size, Checkpoint: s.proven.Checkpoint}
		if p.Newest, rest, hasRest, err = s.pageOf(rest); err != nil {
			return invalidProof("leaf", "%w", err)
		}
		if hasRest {
			p.End, p.Next = string(rest.Start), base64.RawURLEncoding.EncodeToString(rest.Start)
		}
		if r.AsOf = s.Size; !yield(p) {
			break
		}
	}
	return nil
}
