package client

import (
	"errors"
	"net/http"
)

// This file decides what a failed attempt shows about its write, and whether to try again. It does no
// I/O. docs/reference/retries.md has the rules, and sdk/testdata/outcomes.json the cases that all three
// clients must pass.

// statusClientClosed is the status with which nginx records that it has stopped waiting for its client.
const statusClientClosed = 499

// A writeOutcome is what is known about a write after a failure.
type writeOutcome uint8

const (
	outcomeNotApplied writeOutcome = iota
	outcomeUnknown
	outcomeForgotten // unknown, and no resend can change that
)

// A failureKind is how an attempt has failed.
type failureKind uint8

const (
	failureLost     failureKind = iota // the request may have arrived, and no usable response has
	failureUnsent                      // it was seen that the server has received nothing
	failurePartial                     // it was seen that the server has not received the whole request
	failureResponse                    // an error response has arrived
	failureTooLarge                    // the response exceeds the client's limit
	failureClosed                      // an embedded ledger is closed
)

// attemptFacts describe a failed attempt.
type attemptFacts struct {
	failure  failureKind
	response *Error // for failureResponse

	isStream            bool
	hasGeneratedKey     bool
	earlierMayBeApplied bool // an earlier attempt of the call
	sentRequest
}

// A sentRequest is what the client has noticed while it sent the request of one attempt.
type sentRequest struct {
	wasRepeated bool // the HTTP client has tried again after it had sent the request
	isLate      bool // the request had needsAge
}

// An attemptDecision follows from a failed attempt.
type attemptDecision struct {
	retry   bool         // another attempt may succeed
	outcome writeOutcome // of the whole call; meaningless for a read
}

// decideAttempt is the only place that decides whether a failed write may have been applied.
func decideAttempt(f attemptFacts) attemptDecision {
	if f.isForgotten() {
		return attemptDecision{outcome: outcomeForgotten}
	}
	if f.settlesEarlierAttempts() {
		return attemptDecision{outcome: outcomeNotApplied}
	}

	// Evidence about the last request says nothing about those before it.
	isLastOfSeveral := f.earlierMayBeApplied || f.wasRepeated
	outcome := outcomeUnknown
	if f.hasEvidence() && !isLastOfSeveral {
		outcome = outcomeNotApplied
	}

	return attemptDecision{retry: f.isTransient(), outcome: outcome}
}

// isForgotten reports whether the node cannot tell this resend from a new write.
func (f attemptFacts) isForgotten() bool {
	if !f.isAnsweredByLedger() {
		return false
	}

	// A node rejects needsAge if a proxy has dropped the age of the resend.
	hasLostAge := f.isLate && f.response.Code == CodeBadRequest
	return f.response.isForgotten || hasLostAge
}

// settlesEarlierAttempts reports whether the response shows that no attempt is or will be applied.
func (f attemptFacts) settlesEarlierAttempts() bool {
	if !f.isAnsweredByLedger() {
		return false
	}

	// Under a generated key, the other request can only be this call's own attempt, changed on its way.
	belongsToOtherRequest := f.response.Code == CodeIdempotencyMismatch && !f.hasGeneratedKey
	return f.response.Final || belongsToOtherRequest
}

func (f attemptFacts) isAnsweredByLedger() bool {
	return f.failure == failureResponse && f.response.isFromLedger
}

// hasEvidence reports whether the last request is known not to be applied.
func (f attemptFacts) hasEvidence() bool {
	switch f.failure {
	case failureUnsent, failureClosed:
		return true
	case failurePartial:
		return !f.isStream // A node applies the lines of a stream as they arrive.
	case failureResponse:
		return f.response.isEvidence()
	}
	return false
}

// isEvidence reports whether the response shows that its request was not applied.
func (e *Error) isEvidence() bool {
	if e.isFromLedger {
		return e.Code != CodeOutcomeUnknown && e.Code != codeInternal
	}

	switch e.Status {
	case http.StatusMovedPermanently, http.StatusFound, http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		// These ask for the request elsewhere, whereas 303 can point to the result of a write.
		return true
	case http.StatusRequestTimeout, http.StatusTooManyRequests, statusClientClosed:
		// Proxies also send these after they have forwarded a request, or for a retry of their own.
		return false
	}
	return e.Status/100 == 4
}

// isTransient reports whether the failure may not recur at another endpoint or a later time.
func (f attemptFacts) isTransient() bool {
	switch f.failure {
	case failureClosed, failureTooLarge:
		return false
	case failureResponse:
		switch f.response.Status {
		case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
			return true
		}
		return f.response.Code == CodeCannotSign // Another member may have the signing key.
	}
	return true
}

// factsOf returns the facts that the error of an attempt contains. The type of a network error is not
// among them, because an HTTP client that retries by itself returns only its last one.
func factsOf(err error) attemptFacts {
	if response, ok := errors.AsType[*Error](err); ok {
		return attemptFacts{failure: failureResponse, response: response}
	}

	unsent, isUnsent := errors.AsType[*unsentError](err)
	switch {
	case errors.Is(err, ErrClosed):
		return attemptFacts{failure: failureClosed}
	case isUnsent && unsent.isPartial:
		return attemptFacts{failure: failurePartial}
	case isUnsent:
		return attemptFacts{failure: failureUnsent}
	case errors.Is(err, ErrTooLarge):
		return attemptFacts{failure: failureTooLarge}
	}
	return attemptFacts{failure: failureLost}
}
