package httpapi

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sign"
)

// The frozen routes serve live extracts to released clients that lack signed answers. Change them only to
// fix a defect. The files frozen_*, here and in package ledger, can go once those clients are no longer
// supported.

// maxScopeBytes is the total size of prefixes that always fits in an extract record.
const maxScopeBytes = 2800

// scopeFor returns the scope in which to prove r. That is the caller's, so that all its requests share
// their extracts, unless a record cannot hold it.
func (az *authorization) scopeFor(r *stateproof.Request) (stateproof.Scope, error) {
	keys := slices.Clip(r.Keys)
	for _, h := range r.Histories {
		keys = append(keys, h.Key)
	}
	for _, key := range keys {
		if err := az.checkKey(key); err != nil {
			return nil, err
		}
	}
	all := az.scope()
	if len(strings.Join(all, "")) <= maxScopeBytes {
		return all, nil
	}
	return slices.DeleteFunc(slices.Clone(all), func(prefix string) bool {
		one := stateproof.Scope{prefix}
		return prefix != all[0] && !slices.ContainsFunc(keys, one.HasKey) &&
			!slices.ContainsFunc(r.Ranges, func(x stateproof.Range) bool { return len(one.Spans(x.Span)) > 0 })
	}), nil
}

// proveScope serves POST /v1/proof/extract.
func (h proofHandler) proveScope(c *call) error {
	c.body.unread = true
	if !c.auth.hasPrefixes() {
		return forbidden("this route is for access keys with prefixes; use /v1/proof/state")
	}
	c.frozen.recordUse(c)
	opts, err := h.readStateOptions(c)
	if err != nil {
		return err
	}
	scope, err := c.auth.scopeFor(&opts.Request)
	if err != nil {
		return err
	}
	node, err := c.extractor()
	if err != nil {
		return err
	}
	defer c.usage.expansion.release()
	wait, cancel := c.req.waitContext()
	defer cancel()
	p, err := node.Ledger().ProveScope(wait, scope, opts, node.RecordExtract, func(seq uint64) (sign.Signed, error) {
		signed, err := c.read.awaitCheckpoint(seq)
		if err != nil {
			return signed, err
		}
		if isStateScan(&opts.Request) {
			// a turn must not include the waits before this point
			err = c.admitScan()
		}
		return signed, err
	})
	if errors.Is(err, ledger.ErrExtractPending) {
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: err.Error() + "; try again"}
	}
	if err != nil {
		return extractError(err)
	}
	return sendStateProof(c, p)
}

// proveChanges serves /v1/proof/changes.
func (h proofHandler) proveChanges(c *call) error {
	c.frozen.recordUse(c)
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	prefix, _, prefixErr := q.get("prefix")
	from, _, fromErr := q.getUint("from")
	atLeast, _, sizeErr := q.getUint("at_least")
	held, viewErr := q.parseView()
	asOf, isByTime, timeErr := q.getMicros("as_of_time")
	if err := cmp.Or(prefixErr, fromErr, sizeErr, viewErr, timeErr); err != nil {
		return err
	}
	scope, isVisible := c.auth.scope().Narrow(prefix)
	switch {
	case !isVisible:
		return c.auth.checkKey([]byte(prefix))
	case len(scope) == 0 && !isByTime:
		return badRequest("prefix is required; the entry bundles prove the changes of the whole ledger")
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	if n := h.backend.NextSeq(); (from >= atLeast && !isByTime) || atLeast > n {
		return cmp.Or[error](c.read.checkDecided(nil, nil),
			badRequest("at_least must be greater than from, and at most the size of the ledger, which is "+strconv.FormatUint(n, 10)))
	}
	node, err := c.extractor()
	if err != nil {
		return err
	}
	defer c.usage.expansion.release()
	opts := ledger.ChangesOptions{Scope: scope, From: from, Pin: cmp.Or(held, new(stateproof.Held)).Pin, Progress: c.chargeStateProof}
	wait, cancel := c.req.waitContext()
	defer cancel()
	var p *ledger.StateProof
	if isByTime {
		p, err = node.Ledger().ProveSizeAt(wait, asOf, opts.Pin, node.RecordExtract, c.read.awaitCheckpoint)
	} else {
		p, err = node.Ledger().ProveChanges(wait, opts, node.RecordExtract, c.read.awaitCheckpoint)
	}
	if err != nil {
		return extractError(err)
	}
	return sendStateProof(c, p)
}

// sendExtractPage serves /v1/proof/index/<name> with extract=1 and a view.
func (r *indexProofRequest) sendExtractPage(opts ledger.QueryExtractOptions) error {
	r.c.frozen.recordUse(r.c)
	p, err := r.node.Ledger().ExtractPage(r.c.req.Context(), opts, r.held.Pin, r.record, r.c.read.awaitCheckpoint)
	if err != nil {
		return extractError(err)
	}
	return sendStateProof(r.c, p)
}

// preferHeldState moves a query with a view to the client's own state, if that gives the same answer. A
// repeated query then uses one extract.
func (r *indexProofRequest) preferHeldState(opts *ledger.QueryExtractOptions) error {
	if r.held == nil || r.opts.AtMost > 0 || r.atLeast == 0 || r.isCurrent {
		return nil
	}
	hasChanged, err := r.node.Ledger().HasChanged(opts.Scope, stateproof.PrefixSpan(r.opts.Definition.Prefix), r.atLeast)
	if err == nil && !hasChanged {
		opts.Query.AsOf = r.atLeast - 1
	}
	return err
}
