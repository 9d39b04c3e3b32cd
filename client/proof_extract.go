package client

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/position"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

// An access key with prefixes gets proofs from extracts (docs/reference/format/extract.md) in place of
// those that show other keys. The client learns that it needs them from a 403.

const extractProofPath = "/v1/proof/extract"

// errNeedsExtracts indicates that a read should be repeated with extracts.
var errNeedsExtracts = fmt.Errorf("%w without extracts", errNoStateProof)

// extractMode is what a client knows about proofs from extracts. It is guarded by stateProver.mu.
type extractMode struct {
	isOn     bool
	pausedAt time.Time
	origin   string
	era      uint64
	pin      uint64 // the size of the newest checkpoint that came with extracts
	floor    uint64 // the least size of an acceptable state
}

func (sp *stateProver) usesExtracts() bool {
	sp.mu.Lock()
	defer sp.mu.Unlock()
	return sp.extracts.isOn
}

func (sp *stateProver) setUsesExtracts(isOn bool) {
	sp.mu.Lock()
	defer sp.mu.Unlock()
	sp.extracts.isOn = isOn
}

// orWithExtracts calls read, and once more with extracts if the server denies it another proof. It
// returns the first error if there are no extracts either.
func (sp *stateProver) orWithExtracts(read func(usesExtracts bool) error) error {
	if sp.usesExtracts() {
		if err := read(true); !errors.Is(err, errNoStateProof) {
			return err
		}
		return read(false)
	}
	denied := read(false)
	if !IsCode(denied, CodeForbidden) || isVerdict(denied) || !sp.c.verifiesReads() || errors.As(denied, new(*scopeError)) {
		return denied
	}
	sp.setUsesExtracts(true)
	if err := read(true); !errors.Is(err, errNoStateProof) {
		return err
	}
	return denied
}

// extractFloor returns the least size of a state that the client accepts. An extract precedes its record,
// so the checkpoints that came with extracts do not count, or every read would need a new one.
func (sp *stateProver) extractFloor() uint64 {
	return max(sp.raiseFloor(0, 0), sp.c.own.receiptSize())
}

// raiseFloor notes the sizes of a state and its checkpoint, and returns the floor without the receipts.
func (sp *stateProver) raiseFloor(state, checkpoint uint64) uint64 {
	pin, era := sp.c.history.currentPin()
	sp.mu.Lock()
	defer sp.mu.Unlock()
	m := &sp.extracts
	if m.origin != pin.Origin || m.era != era {
		m.origin, m.era, m.pin, m.floor = pin.Origin, era, 0, 0
	}
	if m.pin, m.floor = max(m.pin, checkpoint), max(m.floor, state); pin.Size > m.pin && checkpoint == 0 {
		m.floor = max(m.floor, pin.Size)
	}
	return min(m.floor, pin.Size)
}

// exchangeExtracts is like exchange for a proof from extracts of one kind. The caller must check their
// scope, size and age.
func (sp *stateProver) exchangeExtracts(ctx context.Context, kind stateproof.ExtractKind, newCall func(stateproof.Held) *call) (*provenState, tlog.Checkpoint, error) {
	ctx = (*localRead)(nil).attachTo(ctx) // The pin covers the signed time of such a read.
	s, seen, err := sp.exchangeOf(ctx, kind, newCall)
	if err == errViewChanged {
		s, seen, err = sp.exchangeOf(ctx, kind, newCall)
	}
	if err != nil {
		return nil, seen, err
	}
	sp.raiseFloor(s.Size, max(seen.Size, s.proven.Checkpoint.Size))
	return s, seen, nil
}

// explainNoExtract returns the error for a declined request for extracts, or nil if other proofs may do.
func (sp *stateProver) explainNoExtract(ctx context.Context, declined error) error {
	if !sp.usesExtracts() {
		return errNoStateProof
	}
	// This also accepts a checkpoint, which reveals a loss of the entries that the request has required.
	own, err := sp.c.limit.ownKey(ctx, IsCode(declined, CodeBadRequest))
	switch {
	case errors.Is(err, errNotLimited), err == nil && len(own.Prefixes) == 0:
		sp.setUsesExtracts(false)
		return nil
	case err != nil:
		return err
	case IsCode(declined, CodeBadRequest, CodeIndexBuilding):
		return declined
	case IsCode(declined, CodeForbidden):
		return &scopeError{declined}
	case own.NeighborProofs || !own.Extracts:
		return nil
	}
	return fmt.Errorf("%w: an access key with prefixes needs a current member to prove more than inclusion: %w", ErrUnprovable, declined)
}

// A scopeError is a 403 for a question outside the access key's prefixes, which no other proof can answer.
type scopeError struct{ error }

func (e *scopeError) Unwrap() error { return e.error }

// checkScope returns an error unless x covers all keys of span that the access key can read.
func (sp *stateProver) checkScope(ctx context.Context, x *stateproof.Extract, span stateproof.Span) error {
	if x.Scope.Covers(span, nil) {
		return nil
	}
	own, err := sp.c.limit.ownKey(ctx, false)
	switch {
	case errors.Is(err, errNotLimited):
		return fmt.Errorf("%w: %w", ErrUnprovable, err)
	case err == nil && !x.Scope.Covers(span, own.Prefixes):
		return invalidProof("document", "the proof covers only the prefixes %.100q", x.Scope)
	}
	return err
}

// checkExtractAge applies Options.MaxAge to a state from extracts.
func (sp *stateProver) checkExtractAge(s *provenState) error {
	if c := sp.c; c.opts.MaxAge > 0 && !c.isRecent(provenTime{time: s.Extract.Until}) {
		return &StaleError{Checkpoint: s.proven.Checkpoint, MaxAge: c.opts.MaxAge, Newest: time.UnixMicro(s.Extract.Until).UTC()}
	}
	return nil
}

// proveFromExtracts is like proveFromSegments.
func (sp *stateProver) proveFromExtracts(ctx context.Context, r *stateproof.Request, q *query) (*provenState, error) {
	// On an idle ledger, the second attempt appends the entry whose time the third one shows.
	for attempt := 1; ; attempt++ {
		s, seen, err := sp.exchangeExtracts(ctx, stateproof.ExtractVersions, func(held stateproof.Held) *call {
			if r.AtLeast, r.Held = sp.extractFloor(), held; r.AsOf > 0 {
				r.AtLeast = min(r.AsOf, sp.c.own.knownSize())
			}
			return stateCall(extractProofPath, q, r)
		})
		switch {
		case IsCode(err, CodeBadRequest) && attempt == 1: // a failover may have lowered the floor
			continue
		case err != nil:
			return nil, err
		case s.Size < r.AtLeast || r.AsOf > 0 && s.Size > r.AsOf:
			return nil, invalidProof("document", "proof is as of %d entries, want %d", s.Size, r.AtLeast)
		case s.Size < r.AsOf && r.AsOf <= seen.Size && attempt <= 3: // The pin now covers the requested state.
			continue
		}
		for _, x := range r.Ranges {
			if err := sp.checkScope(ctx, s.Extract, x.Span); err != nil {
				return nil, err
			}
		}
		if s.scope = s.Extract.Scope; r.AsOf > 0 && s.Size == r.AsOf {
			return s, nil
		}
		if s.Size != s.Extract.Size {
			return nil, invalidProof("document", "proof is as of %d entries, but its extract has %d", s.Size, s.Extract.Size)
		}
		if err := sp.checkExtractAge(s); err == nil || attempt >= 3 {
			return s, err
		}
		r.WholeLedger = true
	}
}

// position returns a position of any history that has the state, or "". It is not proven.
func (s *provenState) position() string {
	if s.Extract != nil {
		r := s.Segments[0].Entry
		return position.After(r.Seq, r.LeafHash()).String()
	}
	if size, err := seqAfter(s.proof.Position); err == nil && size == s.Size {
		return s.proof.Position
	}
	return ""
}

func stateCall(path string, q *query, r *stateproof.Request) *call {
	return &call{method: http.MethodPost, target: path + q.String(), body: r.Append(nil), limit: maxProofPageBytes,
		header: map[string]string{"Content-Type": stateproof.MediaType}, optional: []string{"following"}}
}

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
