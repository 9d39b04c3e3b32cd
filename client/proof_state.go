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

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// A verified read asks for a signed answer or a state proof (docs/reference/format/state-proof.md), depending
// on its accessPath. Archives, times and bounded staleness can need the JSON proofs instead of a state
// proof, which prove the same in more requests.

// errNoStateProof indicates that a read must use the next kind of proof. It never reaches a caller.
var errNoStateProof = errors.New("client: there is no state proof")

// errViewChanged indicates that a proof may omit entries of a view that has become invalid.
var errViewChanged = fmt.Errorf("%w for this history", errNoStateProof)

var errForbiddenState = fmt.Errorf("%w for this access key", errNoStateProof)

// A stateProver fetches and verifies state proofs, and keeps the client's view.
type stateProver struct {
	c *Client
	// gets and snapshots combine concurrent reads of keys. Only snapshots need the whole ledger.
	gets, snapshots sharer[[]string, stateResult]

	views viewCache
}

// A heldView is a view with the history in which it is valid.
type heldView struct {
	stateproof.View
	origin    string
	era, size uint64 // size is that of its newest checkpoint, or 0 if it is empty
	pin       uint64 // the size that a request names with it
}

// A viewCache keeps a client's newest view.
type viewCache struct {
	mu   sync.Mutex
	view heldView
}

// current returns the view for the next request, which may be empty.
func (v *viewCache) current(h *history) (view heldView) {
	pin, era := h.currentPin()
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.view.origin == pin.Origin && v.view.era == era {
		view = v.view
	}
	view.era, view.pin = era, pin.Size
	return view
}

// keep stores a view that was verified under a checkpoint, unless a concurrent call has left a newer one.
func (v *viewCache) keep(view heldView, under tlog.Checkpoint) {
	view.origin, view.size = under.Origin, under.Size
	v.mu.Lock()
	defer v.mu.Unlock()
	if was := &v.view; view.era > was.era || (view.era == was.era && (view.origin != was.origin || view.size >= was.size)) {
		*was = view
	}
}

// A provenState is a verified state proof or answer, with its accepted checkpoint.
type provenState struct {
	*stateproof.Proof
	stateproof.Contents
	state  *stateproof.State // nil for an answer
	answer *answer           // nil for a state proof
	proven Proven
}

// prove returns a state that satisfies r and is current, or errNoStateProof.
func (sp *stateProver) prove(ctx context.Context, r *stateproof.Request, consistency Consistency) (s *provenState, err error) {
	for range 2 { // A 403 can reveal that the path has changed.
		if s, err = sp.c.answers.ask(ctx, questionOf(r), consistency); !errors.Is(err, errNoStateProof) {
			break
		}
		if s, err = sp.proveFromSegments(ctx, *r, consistency); err != errForbiddenState {
			break
		}
	}
	return s, err
}

func (sp *stateProver) proveFromSegments(ctx context.Context, r stateproof.Request, consistency Consistency) (s *provenState, _ error) {
	var q query
	consistency.addTo(&q)
	c := sp.c
	err := c.versions.retryIfOutdated(func() (err error) {
		known := c.own.knownSize()
		r.AtLeast = min(known, cmp.Or(r.AsOf, known))
		var seen tlog.Checkpoint
		if s, seen, err = sp.exchange(ctx, func(held stateproof.Held) *call {
			r.Held = held
			return &call{method: http.MethodPost, target: "/v1/proof/state" + q.String(), body: r.Append(nil), limit: maxProofPageBytes,
				header: map[string]string{"Content-Type": stateproof.MediaType}}
		}); err != nil {
			return err
		}
		switch want := max(r.AtLeast, min(seen.Size, cmp.Or(r.AsOf, seen.Size))); {
		case s.Size != want:
			return invalidProof("document", "proof is as of %d entries, want %d", s.Size, want)
		case r.AsOf > 0 && s.Size == r.AsOf: // Later entries cannot change the result, so it has no age.
			return nil
		}
		if latest := s.state.Latest(); latest != nil && c.opts.MaxAge > 0 {
			c.records.rememberTime(latest)
		}
		return c.checkAge(ctx, seen)
	})
	return s, err
}

// exchange sends the request that newCall makes for the client's view, and verifies the response. It
// returns errNoStateProof if the server declines to make a proof.
func (sp *stateProver) exchange(ctx context.Context, newCall func(stateproof.Held) *call) (_ *provenState, seen tlog.Checkpoint, _ error) {
	if path, err := sp.c.access.path(ctx); err != nil || path.prefixes != nil || localOf(ctx) != nil {
		return nil, seen, cmp.Or(err, errNoStateProof)
	}
	view := sp.views.current(&sp.c.history)
	a, err := sp.c.do(ctx, newCall(view.Held(view.pin)))
	switch e, isRejected := errors.AsType[*Error](err); {
	case err == nil && a.header.Get("Content-Type") == stateproof.MediaType:
		return sp.verify(ctx, a.body, view)
	case err == nil:
	case !isRejected || isVerdict(err) || e.Code == CodeIndexNotFound:
		return nil, seen, err
	case e.Status == http.StatusForbidden:
		sp.c.access.forget()
		return nil, seen, errForbiddenState
	case e.Status == http.StatusUnauthorized || e.Status > http.StatusUnsupportedMediaType:
		return nil, seen, err
	}
	return nil, seen, errNoStateProof // The JSON routes give the result, or a better reason.
}

// verify verifies a state proof that was requested with view. It also returns the proof's own checkpoint.
func (sp *stateProver) verify(ctx context.Context, body []byte, view heldView) (s *provenState, seen tlog.Checkpoint, _ error) {
	p, err := stateproof.Decode(body)
	if err != nil {
		return nil, seen, invalidProof("document", "%w", err)
	}
	if s, seen, err = sp.c.acceptProof(ctx, p, view); err != nil {
		return nil, seen, err
	}
	if s.state, view.View, err = view.Verify(p, seen); err != nil {
		return nil, seen, invalidProof("segment", "%w", err)
	}
	s.Contents = s.state.Contents
	if len(p.Entries) > 0 {
		sp.views.keep(view, seen)
	}
	return s, seen, nil
}

// acceptProof accepts the checkpoint of a proof that was requested with view, and returns it. It may be
// older than the cosigned one of the result. The caller must verify the proof, and complete the result.
func (c *Client) acceptProof(ctx context.Context, p *stateproof.Proof, view heldView) (*provenState, tlog.Checkpoint, error) {
	seen, _, err := tlog.ParseCheckpoint(p.Checkpoint)
	if err != nil {
		return nil, seen, invalidProof("checkpoint", "%w", err)
	}
	if len(p.Consistency) > 0 {
		ctx = withConsistencyProof(ctx, view.pin, seen.Size, p.Consistency)
	}
	accepted, err := c.acceptCosigned(ctx, p.Checkpoint)
	if err != nil {
		return nil, seen, err
	}
	if _, era := c.history.currentPin(); view.size > 0 && (era != view.era || seen.Origin != view.origin) {
		return nil, seen, errViewChanged
	}
	return &provenState{Proof: p, proven: Proven{Guarantee: Current, AsOf: p.Size, Checkpoint: accepted}}, seen, nil
}

// position returns a position of any history that has the state, or "". It is not proven.
func (s *provenState) position() string {
	if size, err := seqAfter(s.Position); err == nil && size == s.Size {
		return s.Position
	}
	return ""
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
	s, err := converted(verify.CheckIndexState(state.state, state.Proof, seen, p.want))
	if err != nil {
		return nil, err
	}
	return s, takeContents(s, state)
}

// stateCall returns a function that makes the request for a page in the binary form.
func (p *queryProver) stateCall(ctx context.Context, atLeast uint64) func(stateproof.Held) *call {
	return func(held stateproof.Held) *call {
		view := "&view=" + base64.RawURLEncoding.EncodeToString(held.Append(nil))
		return &call{method: http.MethodGet, target: p.target(ctx, atLeast) + view, limit: maxEvidenceBytes}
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
