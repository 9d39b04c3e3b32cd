package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
)

// A dispatcher sends calls to a ledger's endpoints. It chooses the endpoint, retries, and abandons
// endpoints that hang. It knows nothing about proofs.
type dispatcher struct {
	opts      Options
	endpoints []string      // base URLs without a trailing slash
	preferred atomic.Uint32 // index of the endpoint that the next call tries first
	renewal   *renewal
	namePin   atomic.Pointer[namePin] // nil until PinKeyName
	routing   routing
	probes    probeSet
	surveys   flightGroup
	liveness  liveness
	// needsSignature, if set, reports whether a proof with an unsigned checkpoint would be
	// rejected.
	needsSignature func() bool

	// hasUsedArchive indicates that an archive reader has responded to a linearizable request.
	hasUsedArchive atomic.Bool

	guard guard
	// isCleared has an element for each endpoint. It is nil until the endpoints become suspects.
	isCleared atomic.Pointer[[]atomic.Bool]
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
	// readsValue indicates that the response can be "erased".
	readsValue bool
	isQuery    bool // the response can be "index not found", whatever the target
	// isCompared indicates a read whose response a verifying client compares with an earlier proof.
	isCompared bool
	// lastsLong is an error code that each endpoint may return only once, because retries are futile.
	lastsLong Code
	// check, if set, validates a 2xx response. Its error becomes the error of the attempt.
	check func(*response) error

	hasGeneratedKeys bool // the client generated the idempotency key, or those in the body; needs header
	countsRejections bool // send rejections in its header
	rejections       uint64

	// A write asks for these proofs with params, which follow the target; see requestProofs.
	proofs        proofMode
	wantsPortable bool
	params        string

	upload    *upload // replaces body if set
	accessKey string  // replaces the current access key if set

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
}

// maxDeclinedRounds is how often a round is repeated without a wait because a node could not sign. Behind a
// load balancer, the next attempt can reach one that can.
const maxDeclinedRounds = 32

// do sends a call until an endpoint returns a final response or the rounds are exhausted. A final
// response is a 2xx or an *Error.
func (d *dispatcher) do(ctx context.Context, r *call) (*response, error) {
	if err := r.checkSendable(ctx); err != nil {
		return nil, err
	}
	if r.hasGeneratedKeys {
		r.header[retentionHeader] = d.retentionSeconds(ctx)
	}
	defer d.surveyIfDue(ctx, r)()
	order := d.newRound(r, d.preferred.Load())
	n := uint32(len(d.endpoints))
	maybeApplied := false         // an attempt may have been applied
	failedHandshakes := uint32(0) // endpoints whose TLS handshake failed in this round
	rounds := uint32(d.opts.Rounds)
	var limited time.Duration       // total wait imposed by rate limits
	var hanging []string            // endpoints that this call has abandoned; never all of them
	isDeclined, repeats := false, 0 // a node could not sign in this round; the rounds repeated for that
	var checks failedChecks
	var sentErr error // of the last attempt that no check has held back
	var err, serverErr error
	for attempt := uint32(0); attempt < rounds*n || (isDeclined && repeats < maxDeclinedRounds); attempt++ {
		if attempt > 0 && attempt%n == 0 {
			if failedHandshakes == n || checks.countFinal() == int(n) {
				break // Waiting does not fix a certificate, an untrusted checkpoint or a rejected check.
			}
			if r.lastsLong != "" && IsCode(err, r.lastsLong) {
				break
			}
			failedHandshakes = 0
			wait := d.retryDelay(int(attempt/n)-repeats, err)
			if asked := rateLimit(err); asked > 0 {
				if !d.hasTime(ctx, limited, asked) {
					break
				}
				wait = max(wait, asked)
				limited += asked
				rounds++
			}
			if isDeclined && repeats < maxDeclinedRounds {
				wait, rounds, repeats = 0, rounds+1, repeats+1
			}
			isDeclined = false
			if waitErr := d.opts.Sleep(ctx, wait); waitErr != nil {
				err = fmt.Errorf("client: %w, after %w", waitErr, err)
				break
			}
			order = d.nextRound(ctx, r, order)
		} else if attempt > 0 {
			order = d.reorderRound(r, order, attempt%n)
		}
		at := order.endpointAt(attempt)
		if outdated := d.checkGeneration(at); outdated != nil {
			err = cmp.Or(err, outdated)
			continue
		}
		if checkErr := d.clearSuspect(ctx, at, r); checkErr != nil {
			isTransient, _ := d.classifyFailure(ctx, checkErr)
			checks.record(at, checkErr, isTransient)
			err = sentErr
			if err == nil || len(checks) == int(n) {
				err = checks.explain(d.endpoints)
			}
			continue
		}
		delete(checks, at)
		endpoint := d.endpoints[at]
		spare := d.spareEndpoints(endpoint, hanging)
		if slices.Contains(hanging, endpoint) {
			// No other endpoint has served the call, so the last round retries this one if it
			// responds again, and does not abandon it.
			if attempt/n < rounds-1 || d.probeLastResort(ctx, endpoint, probeTime(ctx, len(spare))) != nil {
				continue
			}
			spare = nil
		}
		approved, keyErr := d.withApprovedKey(ctx, r)
		if keyErr != nil {
			err = keyErr
			break
		}
		var a *response
		began := time.Now()
		a, err = d.attempt(ctx, endpoint, spare, approved)
		isSilent := d.liveness.recordAttempt(ctx, endpoint, began, err)
		if isSilent || ctx.Err() != context.Canceled {
			d.recordAttempt(at, r, err)
		}
		if err == nil {
			d.preferred.Store(at)
			a.isRepeat = maybeApplied
			return a, nil
		}
		again, applied := d.classifyFailure(ctx, err)
		repeatable, readErr := r.upload.detachReader()
		if readErr != nil {
			err, applied = readErr, false
		}
		maybeApplied = maybeApplied || applied
		if (again && (!repeatable || r.once)) || ctx.Err() == context.DeadlineExceeded || isSilent {
			d.preferred.Store((at + 1) % n) // The caller's own retry starts elsewhere.
			break
		}
		if !again {
			d.preferred.Store(at) // The endpoint responded, or the caller cancelled.
			break
		}
		switch {
		case isHandshake(err):
			if !d.renewal.renewTLS() {
				failedHandshakes++
			}
		case errors.Is(err, errHangs):
			hanging, err = append(hanging, endpoint), cmp.Or(serverErr, err)
		case errors.Is(err, errUnfit):
			err = cmp.Or(serverErr, err)
		case errors.As(err, new(*Error)):
			serverErr, isDeclined = err, isDeclined || IsCode(err, CodeCannotSign)
		case isDial(err) && serverErr != nil:
			err = serverErr // A node's response is more informative than a dial error.
		}
		sentErr = err
	}
	if maybeApplied {
		err = r.outcomeUnknown(err)
	}
	return nil, err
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

// classifyFailure reports whether a failed attempt is worth retrying, and whether it may have
// applied a write.
func (d *dispatcher) classifyFailure(ctx context.Context, err error) (again, maybe bool) {
	if e, ok := errors.AsType[*Error](err); ok {
		switch e.Status {
		case http.StatusTooManyRequests, http.StatusServiceUnavailable:
			return true, !e.notApplied()
		case http.StatusUnauthorized:
			return d.renewal.awaitNewKey(ctx, d.opts.Sleep), false
		case http.StatusBadGateway, http.StatusGatewayTimeout: // from a cold read or a proxy
			return true, !e.notApplied()
		}
		return e.Code == CodeCannotSign, e.Status >= 500 && !e.notApplied()
	}
	if errors.Is(err, ErrClosed) {
		return false, false
	}
	if isDial(err) || isHandshake(err) || errors.As(err, new(*unsentError)) {
		return ctx.Err() == nil, false // The server received nothing, or read nothing.
	}
	return ctx.Err() == nil && !errors.Is(err, ErrTooLarge), true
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

// isDial reports whether err is a failure to connect.
func isDial(err error) bool {
	var dial *net.OpError
	return errors.As(err, &dial) && dial.Op == "dial"
}

// retryDelay returns the wait before round n, counting from 1.
func (d *dispatcher) retryDelay(n int, err error) time.Duration {
	wait := backoff.Delay(d.opts.MinBackoff, d.opts.MaxBackoff, n, d.opts.Rand())
	if e, ok := errors.AsType[*Error](err); ok {
		wait = max(wait, min(e.retryAfter, d.opts.MaxBackoff))
	}
	return wait
}
