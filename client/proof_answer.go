package client

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// An answerProver fetches and verifies signed answers (docs/reference/format/answer.md).
type answerProver struct {
	checkpoints *checkpointAcceptor
	own         *ownWrites
	access      *accessProver
	values      *valueChecker
	age         ageLimit

	views viewCache
	log   atomic.Pointer[answerLog] // nil without Options.AnswerLog
}

// An answer is a verified response of the route for answers.
type answer struct {
	*stateproof.Entries
	stateproof.Statement                // has no Question unless the response is signed
	results              []*tlog.Record // nil for a key without a version
	byKey                map[stateproof.KeyAt]*tlog.Record
	isOnlyErased         bool // a trusted key has signed that all uncovered documents are erased
}

// A scopeError is a 403 for a question outside the access key's prefixes, which no other proof can answer.
type scopeError struct{ error }

func (e *scopeError) Unwrap() error { return e.error }

// An answerReader asks the questions of one read.
type answerReader struct {
	*answerProver
	via        sender
	hasConsent bool // as proofChoice.isByConsent
}

// reader returns the answerReader of a read that has chosen a signed answer.
func (ap *answerProver) reader(via sender, choice proofChoice) answerReader {
	return answerReader{answerProver: ap, via: via, hasConsent: choice.isByConsent}
}

// ask returns the current answer to q.
func (ar answerReader) ask(ctx context.Context, q stateproof.Question, consistency Consistency) (*provenState, error) {
	known := limitTo(ar.own.knownSize(), q.AsOf)
	rand.Read(q.Nonce[:]) // never fails
	q.AtLeast = max(q.AtLeast, known)
	q.Stale = consistency.Stale || ar.via.isLocal()
	q.Limit = min(q.Limit, stateproof.MaxLimit)
	s, err := ar.exchange(ctx, stateproof.AnswerRequest{Question: &q}, consistency)
	switch {
	case IsCode(err, CodeCannotSign):
		return nil, declined(fmt.Errorf("%w: %w", ErrUnprovable, err))
	case IsCode(err, CodeForbidden) && !isVerdict(err):
		return nil, &scopeError{err}
	case err != nil:
		return nil, err
	}

	a := s.answer
	known = min(known, ar.own.knownSize()) // A failover voids receipts.
	if a.Checkpoint.Size < known {
		return nil, &RollbackError{
			Pinned: tlog.Checkpoint{Origin: a.Checkpoint.Origin, Size: known},
			Seen:   a.Checkpoint,
			Err:    errors.New("the answer is older than a checkpoint or a receipt that this client has"),
		}
	}
	// Later entries cannot change an answer about the past, so it has no age.
	isPast := (q.AsOf > 0 && a.Size == q.AsOf) || a.Size < a.Checkpoint.Size
	if ar.age.maxAge <= 0 || isPast || ar.age.isRecent(a.Time) {
		return s, nil
	}
	if q.Stale { // Its time is that of its newest entry, so it is old on an idle ledger.
		ar.via = ar.via.throughLeader()
		return ar.ask(ctx, q, Consistency{})
	}
	return nil, &StaleError{
		Checkpoint: s.proven.Checkpoint,
		MaxAge:     ar.age.maxAge,
		Newest:     time.UnixMicro(a.Time).UTC(),
	}
}

// proveEntries proves the entries that r lists. It asks no question, so it needs no member that can sign.
func (ap *answerProver) proveEntries(
	ctx context.Context, via sender, r stateproof.AnswerRequest,
) (*provenState, error) {
	return answerReader{answerProver: ap, via: via}.exchange(ctx, r, Consistency{})
}

// maxAnswerAttempts limits how often a request is sent whose response is outdated on arrival.
const maxAnswerAttempts = 3

// exchange sends r and verifies the response. It asks again if the response was outdated on arrival.
func (ar answerReader) exchange(
	ctx context.Context, r stateproof.AnswerRequest, consistency Consistency,
) (*provenState, error) {
	for attempt := 1; ; attempt++ {
		view := ar.views.current(ar.checkpoints.history)
		r.Held = view.Held(view.pin)
		a, err := ar.via.do(ctx, answerCall(&r, consistency))
		if err != nil {
			return nil, explainMissingRoute(err)
		}
		want := expectedAnswer{view: view, question: r.Question, hasConsent: ar.hasConsent}
		s, err := ar.verify(ctx, ar.via, a.body, want)
		if !isOutdatedOnArrival(err) {
			return s, err
		}
		if attempt == maxAnswerAttempts {
			return nil, fmt.Errorf("%w: %v", ErrInconclusive, err)
		}
	}
}

// isOutdatedOnArrival reports whether a proof has failed only because the client's keys or history
// changed while it was in flight.
func isOutdatedOnArrival(err error) bool {
	return err == errViewChanged || errors.Is(err, errRetiredSigner)
}

func answerCall(r *stateproof.AnswerRequest, consistency Consistency) *call {
	var q query
	consistency.addTo(&q)
	q.addFlag("values", r.IncludedValues)
	q.addFlag("reservations", r.Reservations)
	q.addFlag("ledger_tree", r.InLedgerTree)
	return &call{method: http.MethodPost, target: "/v1/proof/answer" + q.String(), body: r.Append(nil),
		limit: maxProofPageBytes, header: map[string]string{"Content-Type": stateproof.AnswerMediaType},
		isQuery: r.Question != nil && r.Question.Kind == stateproof.AskQuery,
		isList:  r.Question == nil || r.Question.Kind != stateproof.AskKeys}
}

// An expectedAnswer is what the client has asked for.
type expectedAnswer struct {
	view     heldView
	question *stateproof.Question // nil if it has asked only for entries
	// takesQuestion indicates that the response supplies the question, as the response to a write does.
	// Its claim is ignored if that question is too long to keep.
	takesQuestion bool
	hasConsent    bool // as proofChoice.isByConsent
}

// verify verifies a response, and accepts its checkpoint.
func (ap *answerProver) verify(
	ctx context.Context, via sender, body []byte, want expectedAnswer,
) (*provenState, error) {
	w, err := stateproof.DecodeAnswer(body)
	if err != nil {
		return nil, invalidProof("document", "%w", err)
	}
	view := want.view
	seen, cosigned, err := view.acceptCheckpointOf(ctx, via, ap.checkpoints, w.Proof)
	if err != nil {
		return nil, err
	}
	q := want.question
	if want.takesQuestion && !w.Question.IsTooLong() {
		q = w.Question
	}
	a := &answer{Statement: stateproof.Statement{Checkpoint: seen, Size: w.Size, Question: q}}
	a.Entries, view.View, err = view.VerifyEntries(w.Proof, seen)
	if err != nil {
		return nil, invalidProof("segment", "%w", err)
	}
	s := &provenState{
		Proof:    w.Proof,
		Contents: a.Contents,
		answer:   a,
		proven:   using(signedAnswer).proven(w.Size, cosigned),
	}
	if q == nil {
		return s, nil
	}
	if len(w.Entries) > 0 && !want.takesQuestion {
		ap.views.keep(view, seen)
	}
	if err := ap.checkClaim(ctx, via, a, w, want.hasConsent); err != nil {
		return nil, err
	}
	return s, ap.log.Load().keep(&a.Statement, w.Signatures)
}

// checkClaim verifies the signed part of a response, and sets the results of a.
func (ap *answerProver) checkClaim(
	ctx context.Context, via sender, a *answer, w *stateproof.Answer, hasConsent bool,
) error {
	results, span, err := verify.CheckAnswer(a.Entries, &a.Statement, w)
	if err != nil {
		return convertError(err)
	}
	if err := ap.checkSignature(ctx, via, &a.Statement, w.Signatures); err != nil {
		return err
	}
	if lines := a.SelectOnlyErased(w.Signatures); lines != "" && a.Uncovered > 0 {
		origin := a.Checkpoint.Origin
		keys := ap.checkpoints.trustedKeys
		a.isOnlyErased = keys.keyCache.CheckAnswer(a.AppendOnlyErased(nil), lines, origin, keys.verifiersOf(origin)...) == nil
	}
	a.results = results
	a.byKey = make(map[stateproof.KeyAt]*tlog.Record, len(a.Question.Keys))
	for i, k := range a.Question.Keys {
		a.byKey[k] = results[i]
	}
	return ap.access.checkPrefixes(ctx, via, func(own *provenAccess) bool {
		// The access key may have lost its prefixes since the answer was chosen.
		isForTenant := own.prefixes != nil && len(a.Scope) > 0
		// A list that is signed for narrower prefixes than the access key has could omit results.
		isComplete := a.Question.Kind == stateproof.AskKeys || a.Scope.Covers(span, own.prefixes)
		return (isForTenant || hasConsent) && isComplete
	})
}

// checkSignature checks that a trusted key has signed a statement.
func (ap *answerProver) checkSignature(
	ctx context.Context, via sender, s *stateproof.Statement, signatures string,
) error {
	keys, statement, origin := ap.checkpoints.trustedKeys, s.Append(nil), s.Checkpoint.Origin
	isSignedBy := func(verifiers []string) bool {
		return keys.keyCache.CheckAnswer(statement, signatures, origin, verifiers...) == nil
	}
	if isSignedBy(keys.verifiersOf(origin)) {
		return nil
	}
	changes, err := via.fetchKeyChanges(ctx)
	_ = keys.applyKeyChanges(changes) // The checks below decide, even if a concurrent call has applied them.
	switch {
	case isSignedBy(keys.verifiersOf(origin)):
		return nil
	case isSignedBy(keys.currentKeys().Known()):
		return fmt.Errorf("%w: %w", ErrInconclusive, errRetiredSigner)
	case (err != nil && !IsCode(err, CodeNoRoute)) || keys.currentKeys().IsReplacedIn(changes, origin):
		return errors.Join(fmt.Errorf("%w: no trusted key has signed the answer, and the ledger's key may have changed", ErrInconclusive), err)
	}
	return invalidProof("signature", "no trusted key has signed this answer to the request")
}
