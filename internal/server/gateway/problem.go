package gateway

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
)

// The codes that the gateway adds to those of package client.
const (
	codeVerificationFailed client.Code = "verification_failed"
	codeInconclusive       client.Code = "inconclusive"
	codeIncomplete         client.Code = "incomplete"
	codeUnavailable        client.Code = "unavailable"
	codeRestartRequired    client.Code = "restart_required"
	codeRequestTooLarge    client.Code = "request_too_large"
	codeResponseTooLarge   client.Code = "response_too_large"
	codeMethodNotAllowed   client.Code = "method_not_allowed"
)

// nothingWritten ends the error of a call that has sent no write.
const nothingWritten = "; nothing was written"

// A problem is the JSON form of an error.
type problem struct {
	Status         int              `json:"status"`
	Code           client.Code      `json:"code"`
	Detail         string           `json:"detail"`
	OutcomeUnknown bool             `json:"outcome_unknown,omitempty"`
	OpIndex        *int             `json:"op_index,omitempty"`
	Rule           string           `json:"rule,omitempty"`
	Key            string           `json:"key,omitempty"`
	Seq            *uint64          `json:"seq,omitempty"`
	Balance        string           `json:"balance,omitempty"`
	Coverage       *coverage        `json:"coverage,omitempty"`
	Proven         *calljson.Proven `json:"proven,omitempty"`

	retryAfter time.Duration
}

func (p *problem) Error() string { return p.Detail }

func newProblem(status int, code client.Code, detail string) *problem {
	return &problem{Status: status, Code: code, Detail: detail}
}

func badRequest(format string, args ...any) *problem {
	return newProblem(http.StatusBadRequest, client.CodeBadRequest, fmt.Sprintf(format, args...))
}

func overloaded(detail string) *problem {
	return newProblem(http.StatusServiceUnavailable, client.CodeOverloaded, detail)
}

// incomplete returns the problem of a query that may omit readable documents.
func incomplete(index string, v *coverage) *problem {
	p := newProblem(http.StatusConflict, codeIncomplete, "the result may be incomplete: the index "+index+
		" could not evaluate some documents; list them with scribe index query --uncovered and correct them, "+
		"or accept the result with allow_incomplete")
	p.Coverage = v
	return p
}

// classify converts the error of a call. The order matters, because the client's errors wrap each other.
func classify(err error) *problem {
	if own, ok := errors.AsType[*problem](err); ok {
		return own
	}
	p := &problem{Detail: err.Error(), OutcomeUnknown: errors.As(err, new(*client.OutcomeUnknownError))}
	rejection, isResponse := errors.AsType[*client.Error](err)
	isFromLedger := isResponse && rejection.Code != "" && rejection.Status >= http.StatusBadRequest
	needsRestart := errors.Is(err, client.ErrKeyNameChanged)
	if needsRestart {
		p.Detail = describeRestart(p.Detail, p.OutcomeUnknown)
	}
	heldBack, isHeldBack := errors.AsType[*client.NoTrustedEndpointError](err)
	isUntrusted := isHeldBack && !p.OutcomeUnknown && client.Refused(heldBack.Verdict)
	switch {
	case client.Refused(err), isUntrusted:
		p.Status, p.Code = http.StatusBadGateway, codeVerificationFailed
	case p.OutcomeUnknown:
		p.Status, p.Code = http.StatusGatewayTimeout, client.CodeOutcomeUnknown
	case needsRestart:
		p.Status, p.Code = http.StatusServiceUnavailable, codeRestartRequired
	case errors.Is(err, client.ErrInconclusive):
		p.Status, p.Code = http.StatusServiceUnavailable, codeInconclusive
	case isFromLedger:
		p.describeRejection(rejection)
	case errors.Is(err, client.ErrInvalidCursor):
		p.Status, p.Code = http.StatusBadRequest, client.CodeBadRequest
	case errors.Is(err, client.ErrTooLarge):
		p.Status, p.Code = http.StatusRequestEntityTooLarge, codeResponseTooLarge
		p.Detail = "the values exceed 4 MiB; read fewer keys, list with keys_only, or read a large value with scribe get"
	default:
		p.Status, p.Code = http.StatusServiceUnavailable, codeUnavailable
	}
	return p
}

// describeRestart adds the remedy to the error of a write that a replaced access key has stopped.
func describeRestart(cause string, isUnknown bool) string {
	if isUnknown {
		return cause + "; restart the gateway with an access key of the earlier name, and repeat the call"
	}
	return strings.TrimSuffix(cause, nothingWritten) + nothingWritten + "; restart the gateway"
}

// describeRejection copies the ledger's rejection, but only those facts about a key that are proven.
func (p *problem) describeRejection(e *client.Error) {
	p.Status, p.Code = e.Status, e.Code
	p.retryAfter = e.RetryAfter()
	if e.HasOpIndex {
		p.OpIndex = &e.OpIndex
	}
	if e.Rule != "" {
		p.Rule, p.Key = e.Rule, e.Key
	}
	p.Proven = calljson.ToProven(e.Proven)
	if p.Proven == nil {
		return
	}
	p.Detail = "the ledger has rejected the call with " + string(e.Code) // The node's own text is not proven.
	if e.HasSeq {
		p.Seq = &e.Seq
	}
	if e.Balance != nil && client.IsCode(e, client.CodeBoundViolated, client.CodeIntegerOverflow) {
		p.Balance = e.Balance.String()
	}
}

func sendProblem(w http.ResponseWriter, p *problem) {
	switch p.Status {
	case http.StatusUnauthorized:
		w.Header().Set("WWW-Authenticate", "Bearer")
	case http.StatusMethodNotAllowed:
		w.Header().Set("Allow", http.MethodPost)
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		w.Header().Set("Retry-After", strconv.Itoa(max(1, int(p.retryAfter.Seconds()))))
	}
	sendJSON(w, p.Status, p)
}
