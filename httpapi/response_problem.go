package httpapi

import (
	"context"
	"errors"
	"net/http"
	"path"
	"strconv"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/keyprefix"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// Problem codes. Clients match on these, never on titles or details.
const (
	codeBadRequest        = "bad_request"
	codeKeyEmpty          = "key_empty"
	codeKeyTooLong        = "key_too_long"
	codeKeyNotFound       = "key_not_found"
	codeVersionNotFound   = "version_not_found"
	codeNoRoute           = "no_route"
	codeMethodNotAllowed  = "method_not_allowed"
	codeRequestTimeout    = "request_timeout"
	codePrecondition      = "precondition_failed"
	codeValueTooLarge     = "value_too_large"
	codeBatchTooLarge     = "batch_too_large"
	codeMediaType         = "unsupported_media_type"
	codeRange             = "range_not_satisfiable"
	codeIdempotency       = "idempotency_mismatch"
	codeOutcomeNotFound   = "idempotency_key_not_found"
	codeHistoryChanged    = "history_changed"
	codeEvidenceTooLarge  = "evidence_too_large"
	codePeriod            = "period_not_provable"
	codeNotAudited        = "not_audited"
	codeCannotSign        = "cannot_sign"
	codeProofUnavailable  = "proof_unavailable"
	codeIndexNotFound     = "index_not_found"
	codeIndexBuilding     = "index_building"
	codeIndexConflict     = "index_conflict"
	codeErased            = "erased"
	codeKeyStore          = "key_store_unavailable"
	codeSubjectKeyMissing = "subject_key_missing"
	codeSubjectKeyLost    = "subject_key_lost"
	codeNoErasure         = "erasure_not_configured"
	codeSubjectAmbiguous  = "subject_ambiguous"
	codeLegalHold         = "legal_hold"
	codeSubjectErased     = "subject_erased"
	codeSubjectRequired   = "subject_required"
	codeValueErased       = "value_erased"
	codeSubjectNotFound   = "subject_not_found"
	codeBoundViolated     = "bound_violated"
	codeOverflow          = "integer_overflow"
	codeNotInteger        = "not_an_integer"
	codeAddToSubject      = "add_to_subject"
	codeRuleViolated      = "rule_violated"
	codeBookNotFound      = "book_not_found"
	codeAccountFrozen     = terms.AccountFrozen
	codeAccountClosed     = terms.AccountClosed
	codeHoldNotFound      = "hold_not_found"
	codeHoldExceeded      = "hold_exceeded"
	codeHoldNotDue        = "hold_not_due"
	codeUndecided         = "earlier_undecided"
	codeCancelled         = "attempt_cancelled"
	codeCorrupt           = "corrupt"
	codeInternal          = "internal"
	codeMemberUnknown     = "member_not_found"
	codeMemberConflict    = "membership_conflict"
	codeCold              = "cold_unavailable"
	codeNoColdTier        = "no_cold_tier"
	codeUnauthenticated   = "unauthenticated"
	codeForbidden         = "forbidden"
	codeKeyUnknown        = "access_key_not_found"
	codeKeyConflict       = "access_key_conflict"
	codeTenantUnknown     = "tenant_not_found"
	codeTenantConflict    = "tenant_conflict"
	codeTenantExists      = "tenant_exists"
	codeUnconfirmed       = "confirmation_required"
	codeUnsafePrefix      = "unsafe_prefix"
	codeExpiryBlocked     = "expiry_blocked"
	codeSigningConflict   = "signing_key_conflict"
	codeNoSigner          = "no_signer"
	codeRateLimited       = "rate_limited"
	codeReadLog           = "read_log_unavailable"
	codeOverloaded        = string(nodeapi.Overloaded)
	codeNoLeader          = string(nodeapi.NoLeader)
	codeNotReady          = string(nodeapi.NotReady)
	codeOutcomeUnknown    = string(nodeapi.OutcomeUnknown)
	codeDiskFull          = string(nodeapi.DiskFull)
	codeReadOnly          = string(nodeapi.ReadOnly)
)

// A problem is an error response: an RFC 9457 body and its headers.
type problem struct {
	status int
	code   string
	detail string
	// hasOp and opIndex identify the failed operation of a batch.
	hasOp   bool
	opIndex int
	// hasSeq and seq identify the newest version involved. It is sent in X-Scribe-Seq, and also in
	// ETag for a 412 or an erased value.
	hasSeq    bool
	seq       uint64
	subjectID string // X-Scribe-Subject-Id of an erased value, or of one whose key is missing
	isExpired bool   // the erased value has expired
	key       []byte // of a rejected add, or the one that breaks rule
	rule      accounts.Rule
	balance   string // before a rejected add, if that is an integer
	allow     string // Allow header of a 405
	size      int    // value size, for the Content-Range of a 416
	closeConn bool   // close the connection after responding, for example because the body was not read
	cause     error  // logged, but not sent to the client
	// retryAfter is how long the client should wait, if known. Statuses that always have
	// Retry-After use one second.
	retryAfter  time.Duration
	final       *ledger.FinalError // set for a final rejection
	isForgotten bool               // the write is a resend whose idempotency key the ledger may have forgotten
}

func (p *problem) Error() string { return p.code + ": " + p.detail }

func (p *problem) Unwrap() error { return p.cause }

func badRequest(detail string) *problem {
	return &problem{status: http.StatusBadRequest, code: codeBadRequest, detail: detail}
}

func noRoute() *problem {
	return &problem{status: http.StatusNotFound, code: codeNoRoute, detail: "no route matches this path"}
}

// atOp marks p as referring to operation i of a batch.
func (p *problem) atOp(i int) *problem {
	p.hasOp, p.opIndex = true, i
	p.detail = "operation " + strconv.Itoa(i) + ": " + p.detail
	return p
}

// problemOf converts any error to a problem. write indicates that the failed request may have
// appended entries. batch indicates that the problem should identify the failed operation.
func problemOf(err error, write, batch bool) *problem {
	p := classifyError(err, write)
	if i, _, ok := failedOp(err); ok && batch && !p.hasOp {
		p.atOp(i)
	}
	return p
}

// failedOp returns the index of the op or check that err is about, if there is one.
func failedOp(err error) (index int, isCheck, ok bool) {
	if e, ok := errors.AsType[*ledger.NotFoundError](err); ok {
		return e.OpIndex, false, true
	} else if e, ok := errors.AsType[*ledger.PreconditionError](err); ok {
		return e.OpIndex, e.IsCheck, true
	} else if e, ok := errors.AsType[*ledger.ErasedError](err); ok {
		return e.OpIndex, e.IsCheck, true
	} else if e, ok := errors.AsType[*ledger.SubjectError](err); ok {
		return e.OpIndex, false, true
	} else if e, ok := errors.AsType[*ledger.AddError](err); ok {
		return e.OpIndex, false, true
	} else if e, ok := errors.AsType[*accounts.Violation](err); ok {
		return e.OpIndex, false, true
	} else if e, ok := errors.AsType[*appendOnlyError](err); ok {
		return e.index, false, true
	}
	return 0, false, false
}

func classifyError(err error, write bool) *problem {
	if p := privacyProblem(err); p != nil { // before the errors that it wraps
		return p
	}
	if final, ok := errors.AsType[*ledger.FinalError](err); ok {
		return finalProblem(final)
	}
	var (
		p           *problem
		notFound    *ledger.NotFoundError
		failed      *ledger.PreconditionError
		unavailable *nodeapi.Unavailable
		rejected    *nodeapi.ChangeError
		invalid     *request.Error
		corrupt     *vfs.CorruptError
		violation   *accounts.Violation
		unsafe      *keyprefix.Error
	)
	switch {
	case errors.As(err, &p):
		return p
	case errors.As(err, &violation):
		return violationProblem(violation)
	case errors.As(err, &unsafe):
		return prefixProblem(err, unsafe)
	case errors.As(err, &notFound):
		p = &problem{status: http.StatusNotFound, code: codeKeyNotFound, detail: "the key was never written"}
		if notFound.Tombstone {
			p.hasSeq, p.seq = true, notFound.Seq
			p.detail = "the key was deleted by entry " + strconv.FormatUint(notFound.Seq, 10)
		}
		return p
	case errors.Is(err, ledger.ErrVersionNotFound):
		return &problem{status: http.StatusNotFound, code: codeVersionNotFound,
			detail: "the requested seq is not a put of this key"}
	case errors.As(err, &failed):
		p = &problem{status: http.StatusPreconditionFailed, code: codePrecondition, hasSeq: failed.Exists, seq: failed.Seq,
			detail: "the key was never written"}
		if failed.Exists {
			p.detail = "the key's newest version is " + strconv.FormatUint(failed.Seq, 10)
		}
		return p
	}
	if p = subjectProblem(err); p != nil { // before the errors that the key store's may wrap
		return p
	}
	switch {
	case errors.Is(err, ledger.ErrIdempotencyMismatch):
		return &problem{status: http.StatusUnprocessableEntity, code: codeIdempotency,
			detail: "the Idempotency-Key was used for a different request, and that request was applied; " +
				"GET /v1/idempotency/<key> or scribe outcome shows its entries"}
	case errors.Is(err, command.ErrTooManyRows):
		return &problem{status: http.StatusRequestEntityTooLarge, code: codeBatchTooLarge, detail: err.Error()}
	case errors.Is(err, ledger.ErrAnonymous):
		return unauthenticated("the ledger became protected after this request was sent, and now requires an access key; nothing was written")
	case errors.Is(err, ledger.ErrReserved):
		return forbidden("only the ledger itself can write under its reserved prefix")
	case errors.Is(err, ledger.ErrIndexNotReady):
		return &problem{status: http.StatusServiceUnavailable, code: codeNotReady, detail: "the index changed during the query; try again"}
	case errors.Is(err, index.ErrBuilding):
		return &problem{status: http.StatusConflict, code: codeIndexBuilding, detail: err.Error()}
	case errors.Is(err, index.ErrExists), errors.Is(err, index.ErrClear), errors.Is(err, index.ErrTooMany), errors.As(err, new(*index.RootInUseError)):
		return &problem{status: http.StatusConflict, code: codeIndexConflict, detail: err.Error()}
	case errors.As(err, &invalid):
		return payloadProblem(invalid)
	case errors.As(err, &unavailable):
		return unavailableProblem(unavailable, write)
	case errors.Is(err, sign.ErrNoSigner):
		return &problem{status: http.StatusServiceUnavailable, code: codeNoSigner, cause: err, detail: err.Error()}
	case errors.As(err, &rejected):
		return memberProblem(rejected)
	case errors.Is(err, objstore.ErrSwept):
		return &problem{status: http.StatusServiceUnavailable, code: codeNotReady, cause: err, detail: objstore.ErrSwept.Error()}
	case errors.Is(err, tlog.ErrTreeMismatch):
		return &problem{status: http.StatusInternalServerError, code: codeCorrupt, cause: err,
			detail: "the stored data does not match the hashes in the ledger tree"}
	case errors.As(err, &corrupt) && corrupt.Reason == objstore.ReasonMissing:
		// Only the scrubber's listing of the store tells the causes apart, and a read does not wait for it.
		return &problem{status: http.StatusInternalServerError, code: codeCorrupt, cause: err,
			detail: "the object store does not find the file " + path.Base(corrupt.File) +
				", which was deleted or is hidden by a delete marker; if the original cluster has compacted it, as after a " +
				"failover or this node's removal, no entry is lost and this node rebuilds the segment by itself, so try " +
				"again; if the error persists, scribe doctor has the remedy"}
	case errors.As(err, &corrupt):
		// The client gets the file name and offset so that it can report them, but not the
		// directory.
		return &problem{status: http.StatusInternalServerError, code: codeCorrupt, cause: err,
			detail: "stored data failed an integrity check: file " + path.Base(corrupt.File) +
				", offset " + strconv.FormatInt(corrupt.Offset, 10)}
	}
	if p = resumeProblem(err); p != nil {
		return p
	}
	if p = coldProblem(err); p != nil { // check first: an object store timeout is not a request timeout
		if write {
			p.detail += "; nothing was written"
		}
		return p
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		if write {
			return unavailableProblem(&nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
				Detail: "the write was not confirmed in time; it may or may not commit"}, write)
		}
		return &problem{status: http.StatusServiceUnavailable, code: codeNotReady, cause: err,
			detail: "the request timed out"}
	case errors.Is(err, ledger.ErrClosed):
		return &problem{status: http.StatusServiceUnavailable, code: codeNotReady, cause: err,
			detail: "this node has stopped serving; try again, or use another node"}
	case errors.Is(err, ledger.ErrRebuilding):
		return &problem{status: http.StatusServiceUnavailable, code: codeNotReady, cause: err,
			detail: "this node is being rebuilt from the other members; use one of them"}
	}
	return &problem{status: http.StatusInternalServerError, code: codeInternal, cause: err,
		detail: "internal error; search the server log for the request ID"}
}

// readerMethods lists the methods that an archive reader supports.
const readerMethods = "GET, HEAD, OPTIONS"

func unavailableProblem(u *nodeapi.Unavailable, write bool) *problem {
	p := &problem{status: http.StatusServiceUnavailable, code: string(u.Reason), detail: u.Detail, cause: u}
	switch u.Reason {
	case nodeapi.Overloaded, nodeapi.NoLeader, nodeapi.NotReady:
	case nodeapi.OutcomeUnknown:
		p.status = http.StatusGatewayTimeout
		p.isForgotten = u == nodeapi.ErrForgotten
		if !write {
			// A read cannot have an unknown outcome.
			p.status, p.code = http.StatusServiceUnavailable, codeNotReady
		}
	case nodeapi.DiskFull:
		p.status = http.StatusInsufficientStorage
	case nodeapi.ReadOnly:
		p.status, p.allow = http.StatusMethodNotAllowed, readerMethods
	default:
		p.status, p.code = http.StatusInternalServerError, codeInternal
	}
	return p
}

func memberProblem(e *nodeapi.ChangeError) *problem {
	p := &problem{status: http.StatusBadRequest, code: codeBadRequest, detail: e.Reason, cause: e}
	switch e.Problem {
	case nodeapi.Unknown:
		p.status, p.code = http.StatusNotFound, codeMemberUnknown
	case nodeapi.Conflict:
		p.status, p.code = http.StatusConflict, codeMemberConflict
	}
	return p
}

// title returns the short description of p's code, which is the same for every occurrence (RFC 9457
// §3.1.3).
func (p *problem) title() string {
	switch p.code {
	case codeBadRequest:
		return "The request is malformed"
	case codeKeyEmpty:
		return "The key is empty"
	case codeKeyTooLong:
		return "The key is too long"
	case codeKeyNotFound:
		return "The key has no live version"
	case codeVersionNotFound:
		return "The key has no such version"
	case codeNoRoute:
		return "No such route"
	case codeMethodNotAllowed:
		return "The method is not allowed here"
	case codeRequestTimeout:
		return "The request body timed out"
	case codePrecondition:
		return "A precondition failed"
	case codeValueTooLarge:
		return "The value is too large"
	case codeBatchTooLarge:
		return "The batch is too large"
	case codeMediaType:
		return "The media type or coding is not supported"
	case codeRange:
		return "The range is not satisfiable"
	case codeIdempotency:
		return "The idempotency key belongs to another request"
	case codeOutcomeNotFound:
		return "No write with the idempotency key is remembered"
	case codeHistoryChanged:
		return "The position belongs to another history"
	case codeEvidenceTooLarge:
		return "The evidence is too large"
	case codePeriod:
		return "The period cannot be proven"
	case codeNotAudited:
		return "The auditor has not confirmed this yet"
	case codeCannotSign:
		return "This server cannot sign answers"
	case codeProofUnavailable:
		return "No state proof is available"
	case codeRuleViolated:
		return "An account rule is broken"
	case codeBookNotFound:
		return "No such book"
	case codeAccountFrozen:
		return "The account is frozen"
	case codeAccountClosed:
		return "The account is closed"
	case codeHoldNotFound:
		return "No such hold"
	case codeHoldExceeded:
		return "The capture exceeds its hold"
	case codeHoldNotDue:
		return "The hold has not reached its deadline"
	case codeUndecided:
		return "An earlier transfer has no outcome"
	case codeIndexNotFound:
		return "There is no such index"
	case codeIndexBuilding:
		return "The index is still being built"
	case codeIndexConflict:
		return "The index cannot be added"
	case codeErased:
		return "The value was erased"
	case codeKeyStore:
		return "The key store is not available"
	case codeSubjectKeyMissing:
		return "The key of the subject is missing"
	case codeSubjectKeyLost:
		return "The key of the subject is lost"
	case codeNoErasure:
		return "Erasure is not configured"
	case codeSubjectErased:
		return "The subject was erased"
	case codeSubjectRequired:
		return "The subject of the key cannot be inherited"
	case codeValueErased:
		return "A condition depends on an erased value"
	case codeSubjectAmbiguous:
		return "The name may stand for different people"
	case codeLegalHold:
		return "The subject is under a legal hold"
	case codeSubjectNotFound:
		return "There is no such subject"
	case codeBoundViolated:
		return "An add would violate its bound"
	case codeOverflow:
		return "An integer is out of range"
	case codeNotInteger:
		return "The value is not an integer"
	case codeAddToSubject:
		return "An add cannot change a key with a subject"
	case codeCancelled:
		return "Another attempt was rejected"
	case codeCorrupt:
		return "Stored data is corrupt"
	case codeMemberUnknown:
		return "There is no such member"
	case codeMemberConflict:
		return "The change conflicts with the current membership"
	case codeCold:
		return "The object store is not available"
	case codeUnauthenticated:
		return "Authentication is required"
	case codeKeyUnknown:
		return "There is no such access key"
	case codeKeyConflict:
		return "The change conflicts with the current access keys"
	case codeTenantUnknown:
		return "There is no such tenant"
	case codeTenantExists:
		return "A tenant already has this name"
	case codeUnconfirmed:
		return "The change must be confirmed"
	case codeUnsafePrefix:
		return "The prefix probably selects the wrong keys"
	case codeExpiryBlocked:
		return "Values cannot expire now"
	case codeTenantConflict:
		return "The change conflicts with a tenant"
	case codeSigningConflict:
		return "The signing key cannot be replaced as requested"
	case codeNoSigner:
		return "The ledger cannot sign a checkpoint"
	case codeForbidden:
		return "Permission denied"
	case codeNoColdTier:
		return "There is no cold tier"
	case codeReadLog:
		return "The read log cannot be written"
	case codeRateLimited:
		return "A rate limit was exceeded"
	case codeOverloaded:
		return "The node is overloaded"
	case codeNoLeader:
		return "The cluster has no leader"
	case codeNotReady:
		return "The node is not ready"
	case codeOutcomeUnknown:
		return "The outcome of the write is unknown"
	case codeDiskFull:
		return "The disk is full"
	case codeReadOnly:
		return "This server is read-only"
	}
	return "Internal error"
}

// problemTypePrefix makes a code into the URI of the problem's type.
const problemTypePrefix = "urn:scribe:problem:"

// appendProblem appends the JSON body of p.
func appendProblem(dst []byte, p *problem, requestID []byte) []byte {
	dst = append(dst, `{"type":"`+problemTypePrefix...)
	dst = append(dst, p.code...)
	dst = append(dst, `","title":"`...)
	dst = append(dst, p.title()...)
	dst = append(dst, `","status":`...)
	dst = strconv.AppendInt(dst, int64(p.status), 10)
	dst = append(dst, `,"detail":`...)
	dst = jsonenc.AppendString(dst, p.detail)
	dst = append(dst, `,"code":"`...)
	dst = append(dst, p.code...)
	dst = append(dst, `","request_id":`...)
	dst = jsonenc.AppendString(dst, requestID)
	if p.hasOp {
		dst = append(dst, `,"op_index":`...)
		dst = strconv.AppendInt(dst, int64(p.opIndex), 10)
	}
	dst = appendKeyFields(dst, p)
	if p.isExpired {
		dst = append(dst, `,"expired":true`...)
	}
	if p.balance != "" {
		dst = jsonenc.AppendString(append(dst, `,"balance":`...), p.balance)
	}
	return append(appendRetryFields(dst, p), "}\n"...)
}

// appendKeyFields adds the key that p is about, and the rule that it breaks, to an open JSON object.
func appendKeyFields(dst []byte, p *problem) []byte {
	if p.key != nil {
		dst = jsonenc.AppendBytesField(append(dst, ','), "key", p.key)
	}
	if p.rule != "" {
		dst = jsonenc.AppendString(append(dst, `,"rule":`...), string(p.rule))
	}
	return dst
}

// appendRetryFields adds the fields that end a client's retries to an open JSON object.
func appendRetryFields(dst []byte, p *problem) []byte {
	if p.isForgotten {
		dst = append(dst, `,"forgotten":true`...)
	}
	return appendRejections(dst, p.final)
}
