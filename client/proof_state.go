package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// Verified reads first ask for a state proof (docs/reference/format/state-proof.md). Where there is
// none, they use the JSON proofs, which prove the same in more requests. This file alone decides
// between the two.

// errNoStateProof indicates that a read must use the JSON proofs. It never reaches a caller.
var errNoStateProof = errors.New("client: there is no state proof")

// errViewChanged indicates that a proof may omit entries of a view that has become invalid.
var errViewChanged = fmt.Errorf("%w for this history", errNoStateProof)

const (
	stateProofPath = "/v1/proof/state"
	// stateProofPause is how long a client asks for no state proof after it has met a node that has
	// none for it.
	stateProofPause = time.Minute
)

// A stateProver fetches and verifies state proofs, and keeps the client's view.
type stateProver struct {
	c *Client
	// gets and snapshots combine concurrent reads of keys. Only snapshots need the whole ledger.
	gets, snapshots sharer[[]string, stateResult]

	mu       sync.Mutex // guards the fields below
	view     heldView
	pausedAt time.Time
	extracts extractMode
}

// A heldView is a view with the history in which it is valid.
type heldView struct {
	stateproof.View
	origin    string
	era, size uint64 // size is that of its newest checkpoint
}

// A provenState is a verified state with its accepted checkpoint.
type provenState struct {
	*stateproof.State
	proof  *stateproof.Proof
	proven Proven
	scope  stateproof.Scope // of extracts, once it is known to cover the requested ranges
}

// prove returns a state that satisfies r and is current, or errNoStateProof. It sets r.AtLeast and
// r.Held.
func (sp *stateProver) prove(ctx context.Context, r *stateproof.Request, consistency Consistency) (*provenState, error) {
	var q query
	consistency.addTo(&q)
	if !sp.usesExtracts() {
		if s, err := sp.proveFromSegments(ctx, r, &q); err != errNeedsExtracts {
			return s, err
		}
	}
	return sp.proveFromExtracts(ctx, r, &q)
}

func (sp *stateProver) proveFromSegments(ctx context.Context, r *stateproof.Request, q *query) (s *provenState, _ error) {
	c := sp.c
	err := c.versions.retryIfOutdated(func() (err error) {
		known := c.own.knownSize()
		r.AtLeast = min(known, cmp.Or(r.AsOf, known))
		var seen tlog.Checkpoint
		if s, seen, err = sp.exchange(ctx, func(held stateproof.Held) *call {
			r.Held = held
			return stateCall(stateProofPath, q, r)
		}); err != nil {
			return err
		}
		switch want := max(r.AtLeast, min(seen.Size, cmp.Or(r.AsOf, seen.Size))); {
		case s.Size != want:
			return invalidProof("document", "proof is as of %d entries, want %d", s.Size, want)
		case r.AsOf > 0 && s.Size == r.AsOf: // Later entries cannot change the result, so it has no age.
			return nil
		}
		if latest := s.Latest(); latest != nil && c.opts.MaxAge > 0 {
			c.records.rememberTime(latest)
		}
		return c.checkAge(ctx, seen)
	})
	return s, err
}

// exchange sends the request that newCall makes for the client's view, and verifies the response. It
// also returns the proof's own checkpoint, which may be older than the accepted, cosigned one.
func (sp *stateProver) exchange(ctx context.Context, newCall func(stateproof.Held) *call) (*provenState, tlog.Checkpoint, error) {
	return sp.exchangeOf(ctx, 0, newCall)
}

// exchangeOf implements exchange, and with a kind exchangeExtracts.
func (sp *stateProver) exchangeOf(ctx context.Context, kind stateproof.ExtractKind, newCall func(stateproof.Held) *call) (_ *provenState, seen tlog.Checkpoint, _ error) {
	pin, era := sp.c.history.currentPin()
	view, isPaused := sp.currentView(pin.Origin, era, kind != 0)
	if isPaused || localOf(ctx) != nil || kind == 0 && sp.c.limit.isProven(sp.c.opts.Now()) {
		return nil, seen, errNoStateProof
	}
	request := newCall(view.Held(pin.Size))
	body, err := sp.send(ctx, request, kind != 0)
	if err != nil {
		return nil, seen, err
	}
	p, err := stateproof.Decode(body)
	if err != nil {
		return nil, seen, invalidProof("document", "%w", err)
	}
	if seen, _, err = tlog.ParseCheckpoint(p.Checkpoint); err != nil {
		return nil, seen, invalidProof("checkpoint", "%w", err)
	}
	if len(p.Consistency) > 0 {
		ctx = withConsistencyProof(ctx, pin.Size, seen.Size, p.Consistency)
	}
	if kind != 0 {
		sp.raiseFloor(0, 0) // before this checkpoint hides a pin from another source
	}
	accepted, err := sp.c.acceptCosigned(ctx, p.Checkpoint)
	if err != nil {
		return nil, seen, err
	}
	if _, now := sp.c.history.currentPin(); view.size > 0 && (now != era || seen.Origin != view.origin) {
		return nil, seen, errViewChanged
	}
	s := &provenState{proof: p, proven: Proven{Current, p.Size, accepted}}
	if kind == 0 {
		s.State, view.View, err = view.Verify(p, seen)
	} else {
		s.State, view.View, err = view.VerifyExtracts(p, seen, kind)
	}
	if err != nil {
		return nil, seen, invalidProof("segment", "%w", err)
	}
	if len(p.Entries) > 0 && (kind == 0 || request.method == http.MethodPost) { // other extracts are used once
		sp.keep(heldView{view.View, seen.Origin, era, seen.Size})
	}
	return s, seen, nil
}

// send returns the body of a state proof, or errNoStateProof if the server declines to make one.
func (sp *stateProver) send(ctx context.Context, r *call, wantsExtracts bool) ([]byte, error) {
	a, err := sp.c.do(ctx, r)
	e, isRejected := errors.AsType[*Error](err)
	isLasting := true
	switch {
	case err == nil && a.header.Get("Content-Type") == stateproof.MediaType:
		return a.body, nil
	case err == nil: // An older node has ignored the view of an index query.
		err = &ProtocolError{Path: r.target, Problem: "the response is not a state proof"}
	case !isRejected || isVerdict(err) || e.Code == CodeIndexNotFound:
		return nil, err
	case e.Status == http.StatusForbidden && !wantsExtracts:
		sp.setUsesExtracts(true)
		return nil, errNeedsExtracts
	case e.Status == http.StatusBadRequest, e.Status == http.StatusConflict, e.Status == http.StatusRequestEntityTooLarge,
		e.Status == http.StatusInsufficientStorage && wantsExtracts:
		isLasting = false // The JSON routes give the result, or a better reason.
	case e.Status != http.StatusForbidden && e.Status != http.StatusNotFound && e.Status != http.StatusMethodNotAllowed &&
		e.Status != http.StatusUnsupportedMediaType:
		return nil, err
	}
	if wantsExtracts {
		if err := sp.explainNoExtract(ctx, err); err != nil {
			return nil, err
		}
	}
	if !isLasting {
		return nil, errNoStateProof
	}
	sp.mu.Lock()
	defer sp.mu.Unlock()
	*sp.pauseOf(wantsExtracts) = sp.c.opts.Now()
	return nil, errNoStateProof
}

// currentView returns the view for a history, which may be empty.
func (sp *stateProver) currentView(origin string, era uint64, wantsExtracts bool) (view heldView, isPaused bool) {
	sp.mu.Lock()
	defer sp.mu.Unlock()
	if sp.view.origin == origin && sp.view.era == era {
		view = sp.view
	}
	pausedAt := *sp.pauseOf(wantsExtracts)
	return view, !pausedAt.IsZero() && sp.c.opts.Now().Sub(pausedAt).Abs() < stateProofPause
}

// pauseOf returns when a node last had no proof of a kind. The caller must hold mu.
func (sp *stateProver) pauseOf(wantsExtracts bool) *time.Time {
	if wantsExtracts {
		return &sp.extracts.pausedAt
	}
	return &sp.pausedAt
}

// keep replaces the view, unless a concurrent call has left a newer one.
func (sp *stateProver) keep(view heldView) {
	sp.mu.Lock()
	defer sp.mu.Unlock()
	if was := &sp.view; view.era > was.era || view.era == was.era && (view.origin != was.origin || view.size >= was.size) {
		*was = view
	}
}

// contentOf returns the verified value of a put, which has no value if the proof omits it.
func (s *provenState) contentOf(r *tlog.Record) (c content, _ error) {
	v := s.ClaimedValue(r.Seq)
	if v == nil || r.Op != tlog.OpPut {
		return c, nil
	}
	c = content{Value: append([]byte{}, v.Data...), HasValue: true, Subject: v.Subject, Salt: bytes.Clone(v.Salt)}
	_, c.SubjectID = verify.DescribeValue(r)
	return c, convertError(c.Check(r))
}

// maxListedResults limits the results of a page that take a request each, because a state proof lacks
// their value or its erasure. The JSON proof has those.
const maxListedResults = 8

// proveQuery is like queryProver.fetchStatement with a state proof. It also accepts the checkpoint.
func (sp *stateProver) proveQuery(ctx context.Context, p *queryProver, atLeast uint64) (*verify.IndexStatement, error) {
	state, seen, err := sp.exchange(ctx, p.stateCall(ctx, atLeast))
	if err != nil {
		return nil, err
	}
	s, err := converted(verify.CheckIndexState(state.State, state.proof, seen, p.want))
	if err != nil {
		return nil, err
	}
	return s, takeContents(s, state)
}

// stateCall returns a function that makes the request for a page in the binary form.
func (p *queryProver) stateCall(ctx context.Context, atLeast uint64) func(stateproof.Held) *call {
	return func(held stateproof.Held) *call {
		view := "&view=" + base64.RawURLEncoding.EncodeToString(held.Append(nil))
		return &call{method: http.MethodGet, target: p.target(ctx, atLeast) + view, limit: maxEvidenceBytes,
			optional: []string{"supplement", "view", "extract"}}
	}
}

// takeContents verifies the values of the results. It returns errNoStateProof if too many are missing.
func takeContents(s *verify.IndexStatement, state *provenState) error {
	listed := 0
	for _, r := range s.Results() {
		c, err := state.contentOf(&r)
		switch {
		case err != nil:
			return err
		case c.HasValue && s.Claim.Values:
			s.Contents[r.Seq] = c
		case needsList([]tlog.Record{r}, s.Claim.Values):
			listed++
		}
	}
	if listed > maxListedResults {
		return errNoStateProof
	}
	return nil
}
