package client

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/scribe-ledger/scribe/tlog"
)

// ErrUnprovable indicates that the ledger cannot prove a read, or does not allow this caller to
// fetch the proof. It does not imply that the server has lied. Reads such as Get and Range return
// it only with Options.Verifiers; a client without Verifiers can perform the same read unverified.
// Calls that always fetch a proof, such as MakeEvidence and VerifyRange, can return it either way.
var ErrUnprovable = errors.New("client: this read cannot be proven")

// explainMissingRoute converts the error of a proof request that has not reached its route, as behind
// a proxy that rewrites paths, to an ErrUnprovable. It returns any other error unchanged.
func explainMissingRoute(err error) error {
	if IsCode(err, CodeNoRoute) {
		return fmt.Errorf("%w: the server has no route for the proof; check the endpoint's URL: %w", ErrUnprovable, err)
	}
	return err
}

func isNotFound(err error) bool { return IsCode(err, CodeKeyNotFound, CodeVersionNotFound) }

// isAboutKey reports whether err is a statement about a key: "not found", or a failed condition or add.
func isAboutKey(err error) bool {
	return isNotFound(err) || IsCode(err, CodePreconditionFailed) || isAboutBalance(err)
}

// rejectStrayStatement returns the error of a response, unless that states something about which
// the call did not ask: that something is missing or erased, or that a condition failed. The caller
// of a verified read would otherwise mistake the response to any of its requests for the result.
func (r *call) rejectStrayStatement(e *Error) error {
	isUnder := func(prefix string) bool { return strings.HasPrefix(r.target, prefix) }
	isStray := false
	switch {
	case e.Code == CodeErased:
		isStray = !r.readsValue
	case isAboutBalance(e):
		isStray = r.target != batchPath && r.target != transfersPath && r.target != reconcilePath && !isUnder(termsPath)
	case !strings.HasSuffix(string(e.Code), "_not_found") && e.Code != CodePreconditionFailed:
		// Any request can fail in another way.
	case isUnder("/v1/kv/"), isUnder("/verify/"):
		isStray = !isAboutKey(e)
	case isUnder("/v1/proof/index/"), r.isQuery:
		isStray = e.Code != CodeIndexNotFound
	case isUnder("/v1/proof/erasure/"):
		isStray = e.Code != CodeSubjectNotFound
	default:
		isStray = isUnder("/v1/proof/") || isUnder("/checkpoint") || isUnder("/tile/")
	}
	if isStray {
		return invalidProof("document", "the response does not answer the request: %v", e)
	}
	return e
}

// proofRequestError converts the error of a request for a proof. A statement about a key is never a
// valid response to such a request. It must not reach the caller, who would mistake it for a proven
// one.
func proofRequestError(what string, err error) error {
	switch {
	case isAboutKey(err):
		return invalidProof("document", "%s: %v", what, err)
	case IsCode(err, CodeForbidden) && !isVerdict(err) && !errors.Is(err, ErrUnprovable) && !errors.As(err, new(*scopeError)):
		return fmt.Errorf("%w: %s: %w; if a gateway adds an access key with prefixes, set Options.SignedAnswers", ErrUnprovable, what, err)
	}
	return err
}

// describe names the server in an error that the client creates.
func (d *dispatcher) describe() string { return cmp.Or(d.opts.Name, d.endpoints[d.preferred.Load()]) }

// absenceError returns the error for a read that is proven to select no value. tombstone is the
// selected delete, or nil.
func (d *dispatcher) absenceError(sel Selector, tombstone *tlog.Record, proven Proven) error {
	absent := &Error{Endpoint: d.describe(), Status: http.StatusNotFound,
		Code: CodeKeyNotFound, Proven: proven, Detail: "the key has no version"}
	if sel.isExact() {
		absent.Code, absent.Detail = CodeVersionNotFound, fmt.Sprintf("the key has no value with seq %d", sel.seq)
	} else if tombstone != nil {
		absent.Detail = fmt.Sprintf("the key was deleted by entry %d", tombstone.Seq)
	} else if sel != (Selector{}) {
		absent.Detail += " at or before that point"
	}
	absent.Detail += fmt.Sprintf(", as proven for the first %d entries", proven.AsOf)
	if tombstone != nil {
		absent.Seq, absent.HasSeq = tombstone.Seq, true
	}
	return absent
}
