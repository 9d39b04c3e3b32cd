package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/cluster/route"
)

// maxDeclinedRounds is how often a round is repeated without a wait because a node could not sign. Behind a
// load balancer, the next attempt can reach one that can.
const maxDeclinedRounds = 32

// do sends a call until an endpoint returns a final response or the rounds are exhausted. A final
// response is a 2xx or an *Error.
func (d *dispatcher) do(ctx context.Context, r *call) (*response, error) {
	if err := r.checkSendable(ctx); err != nil {
		return nil, err
	}
	defer d.surveyIfDue(ctx, r)()

	s := retryState{d: d, r: r, roundsLeft: d.opts.Rounds - 1}
	home := d.preferred.Load()
	order := d.newRound(r, home).startingAt(d.chooseMember(ctx, r, home))
	for {
		for tried := range order.n {
			if tried > 0 {
				order = d.reorderRound(r, order, tried)
			}
			s.isAtChosen = order.isChosen && tried == 0 && order.chosen != home
			if a := s.tryEndpoint(ctx, order.endpointAt(tried)); a != nil {
				return a, nil
			}
			if s.isOver {
				return nil, s.failure()
			}
		}

		wait, hasNext := s.planNextRound(ctx)
		if !hasNext {
			return nil, s.failure()
		}
		if err := d.opts.Sleep(ctx, wait); err != nil {
			s.err = fmt.Errorf("client: %w, after %w", err, s.err)
			return nil, s.failure()
		}
		order = d.nextRound(ctx, r, order)
	}
}

// A retryState is what the attempts of one call have shown so far.
type retryState struct {
	d *dispatcher
	r *call

	outcome writeOutcome
	isOver  bool // no further attempt follows
	// isAtChosen indicates an attempt at a member that was chosen for this call alone. Its outcome does not
	// change where other calls start.
	isAtChosen bool

	err       error // to report if the call ends now
	sentErr   error // of the last attempt that no check has held back
	serverErr error // the last error response

	hanging   []string // the endpoints that the call has abandoned; never all of them
	checks    failedChecks
	newLedger waitBudget        // for its first checkpoint
	usedTLS   *defaultTransport // at the start of the last attempt; nil if the TLS settings are fixed

	roundsLeft     int           // after the current one
	backoffs       int           // the number of waits between rounds, which determines the next one
	declinedRounds int           // repeated because a node could not sign
	rateLimited    time.Duration // the total wait that rate limits have imposed

	// These describe the current round.
	failedHandshakes int
	isDeclined       bool // a node could not sign
}

// tryEndpoint makes an attempt at an endpoint, unless the call must not be sent there. It returns nil
// after a failure.
func (s *retryState) tryEndpoint(ctx context.Context, at uint32) *response {
	d := s.d
	if !s.admitEndpoint(ctx, at) {
		return nil
	}
	if s.r.isOnlyCheck {
		s.prefer(at)
		return new(response)
	}

	spare, isUsable := s.chooseSpares(ctx, d.endpoints[at])
	if !isUsable {
		return nil
	}

	r, err := d.beginAttempt(ctx, s.r)
	if err != nil {
		s.err = err
		s.isOver = true
		return nil
	}

	s.usedTLS = d.renewal.installedTLS()
	began := time.Now()
	a, err := d.attempt(ctx, d.endpoints[at], spare, r)
	isSilent := d.liveness.recordAttempt(ctx, d.endpoints[at], began, err)
	if isSilent || ctx.Err() != context.Canceled {
		d.recordAttempt(at, r, err)
		d.recordMember(at, r, began, err)
	}

	if err == nil {
		d.endAttempt(r, true)
		s.prefer(at)
		a.isRepeat = s.outcome != outcomeNotApplied || r.sent.wasRepeated
		return a
	}

	facts := s.describeFailure(r, a, err)
	decision := decideAttempt(facts)
	d.endAttempt(r, decision.outcome != outcomeNotApplied)
	s.outcome = decision.outcome
	s.noteResend(facts, a)

	s.continueOrEnd(ctx, at, d.canRetry(ctx, facts, decision), isSilent)
	return nil
}

// prefer makes later calls start at an endpoint.
func (s *retryState) prefer(at uint32) {
	if !s.isAtChosen {
		s.d.preferred.Store(at)
	}
}

// admitEndpoint reports whether an endpoint belongs to the current cluster, and is trusted with the call.
func (s *retryState) admitEndpoint(ctx context.Context, at uint32) bool {
	d := s.d
	if outdated := d.checkGeneration(at); outdated != nil {
		s.err = cmp.Or(s.err, outdated)
		return false
	}

	usedTLS := d.renewal.installedTLS()
	err := d.clearSuspect(ctx, at, s.r)
	if err == nil {
		delete(s.checks, at)
		return true
	}

	d.recordRole(int(at), route.Unknown, "")
	if isHandshake(err) && !d.renewal.renewTLS(usedTLS) {
		s.failedHandshakes++
	}

	// An endpoint that has received the call explains its failure better, unless it has failed a check since.
	s.checks.record(at, err, d.isTransient(ctx, err))
	s.err = s.sentErr
	if s.err == nil || len(s.checks) == len(d.endpoints) {
		s.err = s.checks.explain(d.endpoints)
	}
	return false
}

// chooseSpares returns the endpoints for which an attempt may abandon endpoint. It reports false if the
// call has abandoned endpoint itself, and must skip it.
func (s *retryState) chooseSpares(ctx context.Context, endpoint string) (spare []string, isUsable bool) {
	spare = s.d.spareEndpoints(endpoint, s.hanging)
	if !slices.Contains(s.hanging, endpoint) {
		return spare, true
	}

	// No other endpoint has served the call, so the last round retries this one if it responds again,
	// and does not abandon it.
	if s.roundsLeft > 0 {
		return nil, false
	}
	return nil, s.d.probeLastResort(ctx, endpoint, probeTime(ctx, len(spare))) == nil
}

// describeFailure records the error of an attempt, and returns the facts about it. r is the attempt's
// copy of the call, and a is its response if that has failed call.check.
func (s *retryState) describeFailure(r *call, a *response, err error) attemptFacts {
	facts := factsOf(err)
	facts.sentRequest = r.sent
	s.err = err

	if readErr := r.upload.detachReader(); readErr != nil {
		// The HTTP client never had the whole value, however often it has tried.
		facts = attemptFacts{failure: failureUnsent}
		s.err = readErr
	}

	facts.isStream = r.target == streamPath
	facts.hasGeneratedKey = r.hasGeneratedKeys
	facts.earlierMayBeApplied = s.outcome != outcomeNotApplied || (a != nil && a.isPartlyApplied)
	return facts
}

// noteResend makes the later attempts of a write resends, if this one may have been applied. That includes
// a 5xx that says otherwise, because a proxy that retries by itself may have hidden an applied attempt. a is
// nil unless the response was a success whose body reports the failure.
func (s *retryState) noteResend(facts attemptFacts, a *response) {
	if !s.r.isWrite() {
		return
	}

	isServerFailure := a == nil && facts.response != nil && facts.response.isServerFailure()
	mayBeApplied := s.outcome != outcomeNotApplied || facts.wasRepeated
	s.r.isResend = s.r.isResend || mayBeApplied || isServerFailure
	if s.r.isResend && facts.response != nil {
		facts.response.markAfterFailure(s.r)
	}
}

// continueOrEnd follows a failed attempt. It ends the call, or prepares the next attempt.
func (s *retryState) continueOrEnd(ctx context.Context, at uint32, canRetry, isSilent bool) {
	d := s.d
	isLeftToCaller := canRetry && (s.r.once || !s.r.upload.isRepeatable())
	hasRunOutOfTime := ctx.Err() == context.DeadlineExceeded || isSilent
	switch {
	case isLeftToCaller || hasRunOutOfTime:
		// The caller's own retry starts elsewhere.
		s.prefer((at + 1) % uint32(len(d.endpoints)))
		s.isOver = true
	case !canRetry:
		// The endpoint has responded, or the caller has cancelled.
		s.prefer(at)
		s.isOver = true
	default:
		s.recordTransientFailure(d.endpoints[at])
	}
}

// recordTransientFailure notes what s.err means for the later attempts. It replaces an error that says
// less than a node's earlier response.
func (s *retryState) recordTransientFailure(endpoint string) {
	switch err := s.err; {
	case isHandshake(err):
		if !s.d.renewal.renewTLS(s.usedTLS) {
			s.failedHandshakes++
		}
	case errors.Is(err, errHangs):
		s.hanging = append(s.hanging, endpoint)
		s.err = cmp.Or(s.serverErr, err)
	case errors.As(err, new(*Error)):
		s.serverErr = err
		s.isDeclined = s.isDeclined || IsCode(err, CodeCannotSign)
	case errors.Is(err, errUnfit), isDial(err):
		s.err = cmp.Or(s.serverErr, err)
	}
	s.sentErr = s.err
}

// planNextRound returns the wait before the next round, and reports whether there is one.
func (s *retryState) planNextRound(ctx context.Context) (wait time.Duration, hasNext bool) {
	if s.checks.awaitsFirstCheckpoint() {
		return s.planWaitForCheckpoint(ctx)
	}

	repeatsForSigner := s.isDeclined && s.declinedRounds < maxDeclinedRounds
	if (s.roundsLeft == 0 && !repeatsForSigner) || s.isWaitingFutile() {
		return 0, false
	}
	s.failedHandshakes = 0
	s.isDeclined = false

	wait = s.d.retryDelay(s.backoffs+1, s.err)
	s.roundsLeft--

	if asked := rateLimit(s.err); asked > 0 {
		if !s.d.hasTime(ctx, s.rateLimited, asked) {
			return 0, false
		}
		s.rateLimited += asked
		s.roundsLeft++ // The call's time limits these waits instead.
		wait = max(wait, asked)
	}

	if repeatsForSigner {
		s.declinedRounds++
		s.roundsLeft++
		return 0, true
	}
	s.backoffs++
	return wait, true
}

// planWaitForCheckpoint is planNextRound for a new ledger. The call's time limits its rounds.
func (s *retryState) planWaitForCheckpoint(ctx context.Context) (wait time.Duration, hasNext bool) {
	if s.newLedger.began.IsZero() {
		s.newLedger.began = time.Now()
	}
	s.failedHandshakes = 0
	s.backoffs++

	wait = s.d.retryDelay(s.backoffs, s.err)
	return wait, s.newLedger.spend(ctx, wait, s.d.opts.AttemptTimeout)
}

// isWaitingFutile reports whether the round has failed for a reason that outlasts the call: a certificate,
// an untrusted checkpoint, a rejected check, or call.lastsLong.
func (s *retryState) isWaitingFutile() bool {
	n := len(s.d.endpoints)
	lastsLong := s.r.lastsLong != "" && IsCode(s.err, s.r.lastsLong)
	return s.failedHandshakes == n || s.checks.countFinal() == n || lastsLong
}

// failure returns the error of the call.
func (s *retryState) failure() error {
	if s.outcome != outcomeNotApplied && s.r.isWrite() {
		return &OutcomeUnknownError{IdempotencyKey: s.r.key, Err: s.err, isForgotten: s.outcome == outcomeForgotten}
	}

	// A proxy that retries by itself may have applied the write before it passed on a node's 5xx. That
	// response has the idempotency key, so a later failure must not hide it.
	hidesKey := s.r.key != "" && mayFollowWrite(s.serverErr) && !errors.As(s.err, new(*Error))
	if hidesKey {
		return fmt.Errorf("%w, after %w", s.err, s.serverErr)
	}
	return s.err
}

// isTransient reports whether a request that has failed with err is worth another attempt.
func (d *dispatcher) isTransient(ctx context.Context, err error) bool {
	facts := factsOf(err)
	return d.canRetry(ctx, facts, decideAttempt(facts))
}

// canRetry applies the caller's context and the renewal of the access key to a decision. It may wait
// briefly for a new access key.
func (d *dispatcher) canRetry(ctx context.Context, facts attemptFacts, decision attemptDecision) bool {
	switch {
	case facts.failure != failureResponse:
		return decision.retry && ctx.Err() == nil
	case facts.response.Status == http.StatusUnauthorized:
		return d.renewal.awaitNewKey(ctx, d.opts.Sleep)
	}
	return decision.retry
}

// rateLimit returns the wait that a 429 response requested, or 0.
func rateLimit(err error) time.Duration {
	if e, ok := errors.AsType[*Error](err); ok && e.Status == http.StatusTooManyRequests {
		return e.retryAfter
	}
	return 0
}

// hasTime reports whether a rate-limited call has time for a further wait of the duration more. The
// argument before is how long the call has already waited.
func (d *dispatcher) hasTime(ctx context.Context, before, more time.Duration) bool {
	if end, ok := ctx.Deadline(); ok {
		return more < time.Until(end)
	}
	return before+more <= d.opts.AttemptTimeout
}

// retryDelay returns the wait before round n, counting from 1.
func (d *dispatcher) retryDelay(n int, err error) time.Duration {
	wait := backoff.Delay(d.opts.MinBackoff, d.opts.MaxBackoff, n, d.opts.Rand())
	if e, ok := errors.AsType[*Error](err); ok {
		wait = max(wait, min(e.retryAfter, d.opts.MaxBackoff))
	}
	return wait
}
