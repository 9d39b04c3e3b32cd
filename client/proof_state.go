package client

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

// A stateProver fetches and verifies state proofs (docs/reference/format/state-proof.md).
type stateProver struct {
	checkpoints *checkpointAcceptor
	own         *ownWrites
	age         *ageChecker
	records     *recordReader // remembers the time of a proof's newest entry
	access      *accessProver // learns of a 403

	views viewCache
}

// prove returns a state that satisfies r and is current.
func (sp *stateProver) prove(
	ctx context.Context, via sender, r stateproof.Request, consistency Consistency,
) (s *provenState, err error) {
	err = sp.age.retryIfOutdated(func() (err error) {
		s, err = sp.proveOnce(ctx, via, r, consistency)
		return err
	})
	return s, err
}

func (sp *stateProver) proveOnce(
	ctx context.Context, via sender, r stateproof.Request, consistency Consistency,
) (*provenState, error) {
	var q query
	consistency.addTo(&q)
	r.AtLeast = limitTo(sp.own.knownSize(), r.AsOf)
	s, seen, err := sp.exchange(ctx, via, func(held stateproof.Held) *call {
		r.Held = held
		return &call{
			method: http.MethodPost,
			target: "/v1/proof/state" + q.String(),
			header: map[string]string{"Content-Type": stateproof.MediaType},
			body:   r.Append(nil),
			limit:  maxProofPageBytes,
		}
	})
	if err != nil {
		return nil, err
	}
	// A proof of fewer entries than its checkpoint has could hide the newest version.
	if want := max(r.AtLeast, limitTo(seen.Size, r.AsOf)); s.Size != want {
		return nil, invalidProof("document", "proof is as of %d entries, want %d", s.Size, want)
	}
	if r.AsOf > 0 && s.Size == r.AsOf {
		return s, nil // Later entries cannot change the result, so it has no age.
	}
	if latest := s.state.Latest(); latest != nil && sp.age.maxAge > 0 {
		sp.records.rememberTime(latest)
	}
	return s, sp.age.checkAge(ctx, via, seen)
}

// limitTo returns size, but at most limit unless that is 0.
func limitTo(size, limit uint64) uint64 { return min(size, cmp.Or(limit, size)) }

// exchange sends the request that newCall makes for the client's view, and verifies the response. It also
// returns the proof's own checkpoint.
func (sp *stateProver) exchange(
	ctx context.Context, via sender, newCall func(stateproof.Held) *call,
) (*provenState, tlog.Checkpoint, error) {
	view := sp.views.current(sp.checkpoints.history)
	a, err := via.do(ctx, newCall(view.Held(view.pin)))
	if err != nil {
		return nil, tlog.Checkpoint{}, sp.classifyFailure(err)
	}
	if a.header.Get("Content-Type") != stateproof.MediaType {
		// A query asks for a state proof with a parameter, which the server is free to ignore.
		return nil, tlog.Checkpoint{}, declined(errors.New("the response is not a state proof"))
	}
	s, seen, err := sp.verify(ctx, via, a.body, view)
	if err == errViewChanged {
		return nil, seen, declined(err)
	}
	return s, seen, err
}

// classifyFailure returns a *declinedError if another proof may succeed where the request for a state proof
// has failed, and otherwise err.
func (sp *stateProver) classifyFailure(err error) error {
	rejection, isRejected := errors.AsType[*Error](err)
	switch {
	case !isRejected || isVerdict(err) || rejection.Code == CodeIndexNotFound:
		return err
	case rejection.Status == http.StatusForbidden:
		// The access key may have been limited since. That must be proven before it changes the choice.
		sp.access.forget()
		return declined(err)
	case rejection.Status == http.StatusUnauthorized || rejection.Status > http.StatusUnsupportedMediaType:
		// Missing credentials, rate limits and failures of the server affect every proof.
		return err
	default:
		// The server lacks the route, or cannot make this proof. Another gives the result, or a better reason.
		return declined(err)
	}
}

// verify verifies a state proof that was requested with view. It also returns the proof's own checkpoint.
func (sp *stateProver) verify(
	ctx context.Context, via sender, body []byte, view heldView,
) (*provenState, tlog.Checkpoint, error) {
	p, err := stateproof.Decode(body)
	if err != nil {
		return nil, tlog.Checkpoint{}, invalidProof("document", "%w", err)
	}
	seen, cosigned, err := view.acceptCheckpointOf(ctx, via, sp.checkpoints, p)
	if err != nil {
		return nil, seen, err
	}
	state, nextView, err := view.Verify(p, seen)
	if err != nil {
		return nil, seen, invalidProof("segment", "%w", err)
	}
	if len(p.Entries) > 0 {
		view.View = nextView
		sp.views.keep(view, seen)
	}
	proven := using(stateProof).proven(p.Size, cosigned)
	return &provenState{Proof: p, Contents: state.Contents, state: state, proven: proven}, seen, nil
}
