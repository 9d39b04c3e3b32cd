package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// An answerProver fetches and verifies signed answers (docs/reference/format/answer.md).
type answerProver struct {
	c     *Client
	views viewCache
	log   atomic.Pointer[answerLog] // nil without Options.AnswerLog
}

// An answer is a verified response of the route for answers.
type answer struct {
	*stateproof.Entries
	stateproof.Statement                // has no Question unless the response is signed
	results              []*tlog.Record // nil for a key without a version
	byKey                map[stateproof.KeyAt]*tlog.Record
}

// A scopeError is a 403 for a question outside the access key's prefixes, which no other proof can answer.
type scopeError struct{ error }

func (e *scopeError) Unwrap() error { return e.error }

// answerConsentKey marks the context of a read that only checks another proof, and so can use signed
// answers with any access key.
type answerConsentKey struct{}

func hasAnswerConsent(ctx context.Context) bool { return ctx.Value(answerConsentKey{}) != nil }

// ask returns the current answer to q. It returns errNoStateProof if the client must use other proofs.
func (ap *answerProver) ask(ctx context.Context, q stateproof.Question, consistency Consistency) (*provenState, error) {
	c := ap.c
	path, err := c.access.path(ctx)
	if err != nil {
		return nil, err
	}
	if !path.usesAnswers && !hasAnswerConsent(ctx) {
		return nil, errNoStateProof
	}
	floor := func() uint64 { return min(c.own.knownSize(), cmp.Or(q.AsOf, math.MaxUint64)) }
	known := floor()
	rand.Read(q.Nonce[:]) // never fails
	q.AtLeast, q.Stale, q.Limit = max(q.AtLeast, known), consistency.Stale || localOf(ctx) != nil, min(q.Limit, stateproof.MaxLimit)
	s, err := ap.exchange(ctx, stateproof.AnswerRequest{Question: &q}, consistency)
	switch {
	case IsCode(err, CodeCannotSign) && path.seesNeighbors && !hasAnswerConsent(ctx):
		return nil, errNoStateProof
	case IsCode(err, CodeCannotSign):
		return nil, fmt.Errorf("%w: %w", ErrUnprovable, err)
	case IsCode(err, CodeForbidden) && !isVerdict(err):
		return nil, &scopeError{err}
	case err != nil:
		return nil, err
	}
	a := s.answer
	if known = min(known, floor()); a.Checkpoint.Size < known { // A failover voids receipts.
		return nil, &RollbackError{Pinned: tlog.Checkpoint{Origin: a.Checkpoint.Origin, Size: known}, Seen: a.Checkpoint,
			Err: errors.New("the answer is older than a checkpoint or a receipt that this client has")}
	}
	if isPast := (q.AsOf > 0 && a.Size == q.AsOf) || a.Size < a.Checkpoint.Size; c.opts.MaxAge > 0 && !isPast && !c.isRecent(provenTime{time: a.Time}) {
		if q.Stale { // Its time is that of its newest entry, so it is old on an idle ledger.
			return ap.ask((*localRead)(nil).attachTo(ctx), q, Consistency{})
		}
		return nil, &StaleError{Checkpoint: s.proven.Checkpoint, MaxAge: c.opts.MaxAge, Newest: time.UnixMicro(a.Time).UTC()}
	}
	return s, nil
}

// exchange sends r and verifies the response. It asks again if the response was outdated on arrival.
func (ap *answerProver) exchange(ctx context.Context, r stateproof.AnswerRequest, consistency Consistency) (*provenState, error) {
	for attempt := 1; ; attempt++ {
		view := ap.views.current(&ap.c.history)
		r.Held = view.Held(view.pin)
		a, err := ap.c.do(ctx, answerCall(&r, consistency))
		if err != nil {
			return nil, explainOlderNode(err)
		}
		s, err := ap.verify(ctx, a.body, view, r.Question, false)
		if err != errViewChanged && !errors.Is(err, errRetiredSigner) {
			return s, err
		} else if attempt == 3 {
			return nil, fmt.Errorf("%w: %v", ErrInconclusive, err)
		}
	}
}

func answerCall(r *stateproof.AnswerRequest, consistency Consistency) *call {
	var q query
	consistency.addTo(&q)
	q.addFlag("values", r.IncludedValues)
	return &call{method: http.MethodPost, target: "/v1/proof/answer" + q.String(), body: r.Append(nil),
		limit: maxProofPageBytes, header: map[string]string{"Content-Type": stateproof.AnswerMediaType},
		isQuery: r.Question != nil && r.Question.Kind == stateproof.AskQuery}
}

// verify verifies the response to q, which may be nil, and accepts its checkpoint. With isChosen, the
// response supplies the question, and its claim is ignored if that is too long to keep.
func (ap *answerProver) verify(ctx context.Context, body []byte, view heldView, q *stateproof.Question, isChosen bool) (*provenState, error) {
	w, err := stateproof.DecodeAnswer(body)
	if err != nil {
		return nil, invalidProof("document", "%w", err)
	}
	s, seen, err := ap.c.acceptProof(ctx, w.Proof, view)
	if err != nil {
		return nil, err
	}
	if isChosen && !w.Question.IsTooLong() {
		q = w.Question
	}
	a := &answer{Statement: stateproof.Statement{Checkpoint: seen, Size: w.Size, Question: q}}
	if a.Entries, view.View, err = view.VerifyEntries(w.Proof, seen); err != nil {
		return nil, invalidProof("segment", "%w", err)
	}
	s.answer, s.Contents, s.proven.Signed = a, a.Contents, true
	if q == nil {
		return s, nil
	}
	if len(w.Entries) > 0 && !isChosen {
		ap.views.keep(view, seen)
	}
	var span stateproof.Span
	if a.results, span, err = verify.CheckAnswer(a.Entries, &a.Statement, w); err != nil {
		return nil, convertError(err)
	}
	if err := ap.checkSignature(ctx, &a.Statement, w.Signatures); err != nil {
		return nil, err
	}
	a.byKey = make(map[stateproof.KeyAt]*tlog.Record, len(q.Keys))
	for i, k := range q.Keys {
		a.byKey[k] = a.results[i]
	}
	if err := ap.c.access.checkPrefixes(ctx, func(path *accessPath) bool {
		isAllowed := (path.prefixes != nil && len(a.Scope) > 0) || ap.c.access.hasConsent.Load() || hasAnswerConsent(ctx)
		return isAllowed && (q.Kind == stateproof.AskKeys || a.Scope.Covers(span, path.prefixes))
	}); err != nil {
		return nil, err
	}
	return s, ap.log.Load().keep(&a.Statement, w.Signatures)
}

// checkSignature checks that a trusted key has signed a statement.
func (ap *answerProver) checkSignature(ctx context.Context, s *stateproof.Statement, signatures string) error {
	c, statement, origin := ap.c, s.Append(nil), s.Checkpoint.Origin
	isSignedBy := func(verifiers []string) bool {
		return sign.CheckAnswer(statement, signatures, origin, verifiers...) == nil
	}
	if isSignedBy(c.verifiersOf(origin)) {
		return nil
	}
	changes, err := c.FetchKeyChanges(ctx)
	_ = c.applyKeyChanges(changes) // The checks below decide, even if a concurrent call has applied them.
	switch {
	case isSignedBy(c.verifiersOf(origin)):
		return nil
	case isSignedBy(c.currentKeys().Known()):
		return fmt.Errorf("%w: %w", ErrInconclusive, errRetiredSigner)
	case (err != nil && !IsCode(err, CodeNoRoute)) || c.currentKeys().IsReplacedIn(changes, origin):
		return errors.Join(fmt.Errorf("%w: no trusted key has signed the answer, and the ledger's key may have changed", ErrInconclusive), err)
	}
	return invalidProof("signature", "no trusted key has signed this answer to the request")
}
