package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
)

// A dispatcher sends calls to a ledger's endpoints. It chooses the endpoint, retries, and abandons
// endpoints that hang. It knows nothing about proofs.
type dispatcher struct {
	opts      Options
	endpoints []string      // base URLs without a trailing slash
	preferred atomic.Uint32 // index of the endpoint that the next call tries first, unless it chooses a member
	renewal   *renewal
	namePin   atomic.Pointer[namePin] // nil until PinKeyName
	// hasWritten indicates that a write of the client may have been applied.
	hasWritten atomic.Bool
	routing    routing
	choice     memberChoice
	probes     probeSet
	surveys    flightGroup
	liveness   liveness
	notifier   notifier
	// errAttemptTimeout is the cause of an attempt that has reached Options.AttemptTimeout.
	errAttemptTimeout error
	// needsSignature, if set, reports whether a proof with an unsigned checkpoint would be
	// rejected.
	needsSignature func() bool
	// acceptsUnsigned is set by Client.AcceptUnsigned.
	acceptsUnsigned atomic.Bool

	// hasUsedArchive indicates that an archive reader has responded to a linearizable request.
	hasUsedArchive atomic.Bool

	guard    guard
	suspects atomic.Pointer[suspectSet]
}

// A call is one API request, independent of the endpoint that it is sent to.
type call struct {
	method string
	target string // path and query, percent-encoded
	header map[string]string
	body   []byte
	key    string // idempotency key; empty for reads
	change bool   // an idempotent change that has no idempotency key
	limit  int64  // maximum response body size; 0 means MaxResponseBytes
	status int    // a status other than 2xx that counts as success, or 0
	unread bool   // the caller reads the body of a 2xx response
	probe  bool   // sent without the access key; any cluster may respond
	once   bool   // only one attempt is made
	// isProven indicates a write that fails unless the client accepts the ledger's checkpoint.
	isProven bool
	// isOnlyCheck indicates that the call ends, without a request, at the first endpoint that it may be sent to.
	isOnlyCheck bool
	// readsValue indicates that the response can be "erased".
	readsValue bool
	isQuery    bool // the response can be "index not found", whatever the target
	isList     bool // the body asks for a range, a history or a query
	// isCompared indicates a read whose response a verifying client compares with an earlier proof.
	isCompared bool
	// lastsLong is an error code that each endpoint may return only once, because retries are futile.
	lastsLong Code
	// check, if set, validates a 2xx response. Its error becomes the error of the attempt.
	check func(*response) error

	// first describes the first attempt of a write with idempotency keys.
	first            firstAttempt
	hasGeneratedKeys bool        // the client generated the idempotency key, or those in the body
	isResend         bool        // an earlier attempt of the write may have been applied, or has got a 5xx
	sent             sentRequest // of the write's latest attempt

	countsRejections bool // send rejections in its header
	rejections       uint64

	// A write asks for these proofs with params, which follow the target; see requestProofs.
	proofs        proofMode
	wantsPortable bool
	params        string

	upload    *upload  // replaces body if set
	accessKey string   // replaces the current access key if set
	namePin   *namePin // has approved accessKey, if set

	// These come from the sender.
	position string
	trail    *trail
}

// A response is an HTTP response whose body has been read.
type response struct {
	endpoint string
	status   int
	header   http.Header
	body     []byte
	unread   io.ReadCloser // replaces body if call.unread is set
	isRepeat bool          // an earlier attempt of the call may have been applied
	// isPartlyApplied indicates a stream that has failed call.check, although it may have applied operations.
	isPartlyApplied bool
}

// checkSendable rejects a call that net/http would not send, because the error from net/http does
// not indicate that nothing was sent.
func (r *call) checkSendable(ctx context.Context) error {
	if ctx.Err() != nil {
		return withCause(ctx, "nothing was sent", ctx.Err())
	}
	for _, field := range [][2]string{{"Content-Type", r.header["Content-Type"]}, {"Idempotency-Key", r.key}} {
		if strings.ContainsFunc(field[1], func(c rune) bool { return (c < ' ' && c != '\t') || c == 0x7f }) {
			return fmt.Errorf("client: %s %q contains a control character", field[0], field[1])
		}
	}
	if r.key != "" && inHeader(r.key) == "" {
		return fmt.Errorf("client: Idempotency-Key %q has only white space", r.key)
	}
	return nil
}

// isWrite reports whether r can change the ledger.
func (r *call) isWrite() bool { return r.key != "" || r.change }

// outcomeUnknown wraps the error of a write that may have been applied. For a read it returns err.
func (r *call) outcomeUnknown(err error) error {
	if err == nil || !r.isWrite() {
		return err
	}
	return &OutcomeUnknownError{IdempotencyKey: r.key, Err: err}
}
