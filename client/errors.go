package client

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/verify"
)

// A Code is an error code of the HTTP API.
type Code string

// Error codes that callers commonly handle. The server defines more.
const (
	CodeBadRequest           Code = "bad_request"
	CodeNoRoute              Code = "no_route" // 404: unknown path, or no resource there yet
	CodeKeyNotFound          Code = "key_not_found"
	CodeVersionNotFound      Code = "version_not_found"
	CodePreconditionFailed   Code = "precondition_failed"
	CodeBatchTooLarge        Code = "batch_too_large"
	CodeEvidenceTooLarge     Code = "evidence_too_large"
	CodePeriodNotProvable    Code = "period_not_provable"
	CodeNotAudited           Code = "not_audited"
	CodeCannotSign           Code = "cannot_sign"
	CodeProofUnavailable     Code = "proof_unavailable"
	CodeIdempotencyMismatch  Code = "idempotency_mismatch"
	CodeHistoryChanged       Code = "history_changed" // 409: the position is from before a restore or failover
	CodeAccessKeyNotFound    Code = "access_key_not_found"
	CodeAccessKeyConflict    Code = "access_key_conflict"
	CodeSigningKeyConflict   Code = "signing_key_conflict"
	CodeTenantNotFound       Code = "tenant_not_found"
	CodeTenantConflict       Code = "tenant_conflict"
	CodeTenantExists         Code = "tenant_exists"
	CodeConfirmationRequired Code = "confirmation_required"
	CodeUnsafePrefix         Code = "unsafe_prefix" // 400: correct the prefix, or confirm it with the option PartialPrefix
	CodeExpiryBlocked        Code = "expiry_blocked"
	CodeIndexNotFound        Code = "index_not_found"
	CodeIndexBuilding        Code = "index_building" // 409; see Client.AwaitIndex
	CodeIndexConflict        Code = "index_conflict"
	CodeOverloaded           Code = "overloaded"
	CodeNoLeader             Code = "no_leader"
	CodeNotReady             Code = "not_ready"
	CodeNoSigner             Code = "no_signer"       // 503: no member can sign a checkpoint at the moment
	CodeUnauthenticated      Code = "unauthenticated" // 401: missing or invalid access key
	CodeForbidden            Code = "forbidden"       // 403: the access key does not allow the request
	CodeRateLimited          Code = "rate_limited"    // 429; see Error.RetryAfter
	CodeOutcomeUnknown       Code = "outcome_unknown"
	CodeColdUnavailable      Code = "cold_unavailable"
	CodeNoColdTier           Code = "no_cold_tier"
	CodeCorrupt              Code = "corrupt"
	CodeDiskFull             Code = "disk_full"

	CodeIdempotencyKeyNotFound Code = "idempotency_key_not_found" // 404; see Client.Outcome

	CodeBoundViolated   Code = "bound_violated"   // 409: the result of an add is outside its bounds
	CodeIntegerOverflow Code = "integer_overflow" // 409: a value or a sum exceeds 128 bits
	CodeNotAnInteger    Code = "not_an_integer"   // 409: the key of an add holds another value
	CodeAddToSubject    Code = "add_to_subject"   // 409: the key of an add has a subject

	// CodeRuleViolated means that a write or a document breaks the [AccountRules]; see Error.Rule. Nothing was
	// recorded, so a transfer's id stays open.
	CodeRuleViolated Code = "rule_violated"
	CodeBookNotFound Code = "book_not_found"

	// These decline a transfer, or reject a capture or a change of terms; see [AccountTerms].
	CodeAccountFrozen Code = "account_frozen"
	CodeAccountClosed Code = "account_closed"
	// CodeEarlierUndecided (409) means that a transfer depends on an earlier one of its list that has no
	// outcome. Repeat both in their order.
	CodeEarlierUndecided Code = "earlier_undecided"

	// CodeAttemptCancelled (409) means that another call with the idempotency key was rejected while this
	// one was in progress. The write was not applied.
	CodeAttemptCancelled Code = "attempt_cancelled"

	CodeErased               Code = "erased" // 410: the value's subject was erased
	CodeSubjectNotFound      Code = "subject_not_found"
	CodeSubjectAmbiguous     Code = "subject_ambiguous" // an erasure would reach several writers' or tenants' values
	CodeLegalHold            Code = "legal_hold"
	CodeSubjectRequired      Code = "subject_required" // a put cannot inherit the subject of its key
	CodeSubjectErased        Code = "subject_erased"   // see Writer.UnlessErased
	CodeValueErased          Code = "value_erased"     // a condition depends on a value that was erased
	CodeErasureNotConfigured Code = "erasure_not_configured"
	CodeKeyStoreUnavailable  Code = "key_store_unavailable" // 503, also while values are withheld after a restore; nothing is known to be lost
	CodeReadLogUnavailable   Code = "read_log_unavailable"  // 503: the node cannot record reads of values
	CodeSubjectKeyMissing    Code = "subject_key_missing"   // 500: a key is gone, but was not erased
	CodeSubjectKeyLost       Code = "subject_key_lost"      // 500: like CodeSubjectKeyMissing, after Client.RecordKeyLoss
)

// codeInternal (500) leaves open whether a write was applied.
const codeInternal Code = "internal"

// problemTypePrefix begins the type of each problem that the ledger sends.
const problemTypePrefix = "urn:scribe:problem:"

// An Error is an error response: an application/problem+json document (RFC 9457), or an error page
// from a proxy.
type Error struct {
	Endpoint   string
	Status     int
	Code       Code // empty if the response did not come from the ledger
	Title      string
	Detail     string
	RequestID  string
	Seq        uint64 // the version that failed a precondition, or the tombstone of a deleted key
	HasSeq     bool
	OpIndex    int // index of the batch operation that failed
	HasOpIndex bool
	// Proven is set if the client has proven that a version is missing or erased, or that a
	// condition or an add fails.
	Proven    Proven
	SubjectID string // with CodeErased; Seq is then the erased version
	Expired   bool   // with CodeErased; as in Entry

	Rule    string   // with CodeRuleViolated, such as "minimum"
	Key     string   // of a rejected add, or the one that breaks Rule
	Balance *big.Int // before that add, if its result violates a bound or overflows; otherwise nil

	// Final indicates that no attempt with the write's idempotency key that began before this rejection
	// has been applied or will be, unless an older client sent it. A rejection by a condition or a
	// bound is final. Other errors say nothing about the attempts of other clients.
	Final bool

	// IdempotencyKey is that of a put, delete, add or batch of which an attempt has got a 5xx or has lost
	// its connection. Use it to repeat the call, because a proxy that retries by itself can hide an attempt
	// that was applied. RepeatUntil is as in [OutcomeUnknownError].
	IdempotencyKey string
	RepeatUntil    time.Time

	// mayFollowWrite indicates that this or an earlier attempt of a write has got a 5xx or has lost its connection.
	mayFollowWrite bool

	isFromLedger bool   // a problem with the ledger's type, or a line of its stream
	isForgotten  bool   // the node may have forgotten the idempotency key of this resend
	applied      string // the response's appliedHeader
	retryAfter   time.Duration
	rejections   uint64        // of the idempotency key, if Final is set
	rejectionAge time.Duration // with CodeAttemptCancelled
}

func (e *Error) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s answered %d", e.Endpoint, e.Status)
	if e.Code != "" {
		b.WriteString(" " + string(e.Code))
	}
	if e.Detail != "" {
		b.WriteString(": " + e.Detail)
	} else if e.Title != "" {
		b.WriteString(": " + e.Title)
	}
	if e.RequestID != "" {
		b.WriteString(" (request " + e.RequestID + ")")
	}
	return b.String()
}

// RetryAfter returns the wait that the server requested before a retry, or 0.
func (e *Error) RetryAfter() time.Duration { return e.retryAfter }

// isServerFailure reports whether the response has a 5xx status.
func (e *Error) isServerFailure() bool { return e.Status >= http.StatusInternalServerError }

// markAfterFailure marks e as the response to a write of which an attempt has got a 5xx or has lost
// its connection.
func (e *Error) markAfterFailure(r *call) {
	e.mayFollowWrite = true
	if r.key != "" {
		e.IdempotencyKey = r.key
		e.RepeatUntil = r.first.repeatUntil
	}
}

// IsCode reports whether err is, or wraps, an *Error with one of the codes.
func IsCode(err error, codes ...Code) bool {
	var e *Error
	if !errors.As(err, &e) {
		return false
	}
	for _, c := range codes {
		if e.Code == c {
			return true
		}
	}
	return false
}

// An OutcomeUnknownError indicates that a write may or may not have been applied. It is safe to
// retry the write with the same IdempotencyKey until RepeatUntil, because the write is applied at most
// once while the ledger remembers the key.
type OutcomeUnknownError struct {
	IdempotencyKey string // empty for transfers, terms, admin changes and a Writer's flush, which can be retried unchanged
	Err            error  // the error of the last attempt
	// RepeatUntil is when the ledger may forget IdempotencyKey: [GeneratedKeyRetention] or more after the
	// first attempt if the client has generated the key, and otherwise 24 hours after it. That assumes the
	// default of idempotency.retention. If the time has passed, look at the ledger instead of repeating
	// the write.
	RepeatUntil time.Time

	isForgotten bool // the ledger cannot recognize a repetition
}

func (e *OutcomeUnknownError) Error() string {
	switch {
	case e.isForgotten:
		return fmt.Sprintf("the write may or may not have been applied, and the ledger may have forgotten its "+
			"idempotency key; look for the write in the ledger before you repeat it: %v", e.Err)
	case e.IdempotencyKey != "" && errors.Is(e.Err, ErrUnproven):
		return fmt.Sprintf("%v; only a repeat with Idempotency-Key %s is safe", e.Err, e.IdempotencyKey)
	case e.IdempotencyKey == "":
		return fmt.Sprintf("the change may or may not have been made: %v", e.Err)
	}
	return fmt.Sprintf("the write may or may not have been applied; repeat it with Idempotency-Key %s: %v",
		e.IdempotencyKey, e.Err)
}

func (e *OutcomeUnknownError) Unwrap() error { return e.Err }

func isOutcomeUnknown(err error) bool { return errors.As(err, new(*OutcomeUnknownError)) }

// withoutIdempotencyKey returns the cause of an unknown outcome, and any other error unchanged.
func withoutIdempotencyKey(err error) error {
	if unknown, ok := errors.AsType[*OutcomeUnknownError](err); ok {
		return unknown.Err
	}
	return err
}

// A ProtocolError indicates a response that violates the HTTP API.
type ProtocolError struct {
	Path    string
	Problem string
}

func (e *ProtocolError) Error() string { return "invalid response to " + e.Path + ": " + e.Problem }

// maxProblemText limits the response text that is copied into an error.
const maxProblemText = 1000

// A wireProblem is an RFC 9457 document, with the members that the ledger adds.
type wireProblem struct {
	Type      string  `json:"type"`
	Title     string  `json:"title"`
	Detail    string  `json:"detail"`
	Code      Code    `json:"code"`
	RequestID string  `json:"request_id"`
	OpIndex   *int    `json:"op_index"`
	Key       *string `json:"key"`
	KeyB64    *string `json:"key_b64"`
	Balance   string  `json:"balance"`
	Rule      string  `json:"rule"`
	Expired   bool    `json:"expired"`
	Forgotten bool    `json:"forgotten"`
	wireRejections
}

// addTo copies the problem to e.
func (p *wireProblem) addTo(e *Error) {
	e.Title = sanitizeText(p.Title)
	e.Detail = sanitizeText(p.Detail)
	e.RequestID = cmp.Or(p.RequestID, e.RequestID)

	hasLedgerType := strings.HasPrefix(p.Type, problemTypePrefix)
	if p.Type != "" && !hasLedgerType {
		// A gateway's members can have the ledger's names without their meaning, so its code is only text.
		if p.Code != "" {
			e.Detail = sanitizeText(cmp.Or(e.Detail, e.Title) + " (" + string(p.Code) + ")")
		}
		return
	}

	// A problem without a type keeps its code, as a test's mock expects, but shows nothing about a write.
	e.isFromLedger = hasLedgerType && p.Code != ""
	if e.isFromLedger {
		e.isForgotten = p.Forgotten
		p.wireRejections.addTo(e)
	}

	e.Code = Code(sanitizeText(string(p.Code)))
	e.Key, _, _ = verify.JoinBytes(p.Key, p.KeyB64)
	e.Rule = sanitizeText(p.Rule)
	e.Balance = parseBalance(p.Balance)
	e.Expired = p.Expired && e.Code == CodeErased
	if p.OpIndex != nil {
		e.OpIndex, e.HasOpIndex = *p.OpIndex, true
	}
}

// problemOf converts an error response to an Error.
func problemOf(a *response) *Error {
	e := &Error{Endpoint: a.endpoint, Status: a.status, RequestID: a.header.Get("X-Request-ID")}
	var p wireProblem
	isProblem := strings.HasPrefix(a.header.Get("Content-Type"), "application/problem+json")
	if isProblem && json.Unmarshal(a.body, &p) == nil {
		p.addTo(e)
	} else {
		e.Title = http.StatusText(a.status)
		e.Detail = sanitizeText(string(a.body[:min(len(a.body), maxProblemText)]))
	}

	e.RequestID = sanitizeText(e.RequestID)
	e.SubjectID = sanitizeText(a.header.Get("X-Scribe-Subject-Id"))
	tag := a.header.Get("X-Scribe-Seq")
	if tag == "" {
		tag = strings.Trim(strings.TrimPrefix(a.header.Get("ETag"), "W/"), `"`)
	}
	if seq, err := strconv.ParseUint(tag, 10, 64); err == nil {
		e.Seq, e.HasSeq = seq, true
	}
	if s, err := strconv.Atoi(a.header.Get("Retry-After")); err == nil && s > 0 && s < 1<<20 {
		e.retryAfter = time.Duration(s) * time.Second
	}
	e.applied = a.header.Get(appliedHeader)
	return e
}

// sanitizeText returns s on one line, with terminal control characters replaced.
func sanitizeText(s string) string {
	s = strings.Join(strings.Fields(s), " ")
	return strings.Map(func(r rune) rune {
		if strconv.IsPrint(r) {
			return r
		}
		return '\uFFFD'
	}, s[:min(len(s), maxProblemText)])
}

// A wireFailure is an error line in a watch or stream response.
type wireFailure struct {
	Status int     `json:"status"`
	Code   string  `json:"code"`
	Detail string  `json:"detail"`
	Resume *uint64 `json:"resume"` // last line only
	// Position identifies Resume in the ledger's history. Only a watch has it.
	Position  string  `json:"position"`
	Forgotten bool    `json:"forgotten"` // only in a stream
	Rule      string  `json:"rule"`
	Key       *string `json:"key"` // that breaks Rule
	KeyB64    *string `json:"key_b64"`
	wireRejections
}

func (w *wireFailure) toError(endpoint string, h http.Header) *Error {
	key, _, _ := verify.JoinBytes(w.Key, w.KeyB64)
	return w.addTo(&Error{Endpoint: endpoint, Status: w.Status, Code: Code(sanitizeText(w.Code)), Detail: sanitizeText(w.Detail),
		Rule: sanitizeText(w.Rule), Key: key,
		RequestID: sanitizeText(h.Get("X-Request-ID")), isFromLedger: w.Code != "", isForgotten: w.Forgotten})
}
