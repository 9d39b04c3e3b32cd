package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/tlog"
)

// A ledger applies a proven write before the client can reject its checkpoint. Every endpoint therefore
// starts as a suspect, and becomes one again after any untrusted checkpoint. A suspect gets no proven
// write until it has presented a trusted checkpoint.

// ErrNoTrustedEndpoint indicates that the client has not sent a proven write, because no endpoint has
// presented a trusted checkpoint. The write was not applied, unless an *OutcomeUnknownError reports an
// earlier attempt.
var ErrNoTrustedEndpoint = errors.New("no endpoint presents a trusted checkpoint")

// errNoCheckpoint is the failed check of a new ledger, which the call waits for.
var errNoCheckpoint = errors.New("the ledger has not published its first checkpoint")

// A guard is the trust of a client, as far as it decides where a request may go.
type guard interface {
	// checkEndpoint checks the published checkpoint of the endpoint that via is confined to.
	checkEndpoint(ctx context.Context, via sender) error
	// reread takes over a replaced key file and an accepted loss.
	reread()
	// verifiedPin returns the pin of a client with verifier keys, and otherwise the zero value.
	verifiedPin() tlog.Checkpoint
}

// A suspectSet records which endpoints have passed their check.
type suspectSet struct {
	isCleared  []atomic.Bool // for each endpoint
	hasCleared atomic.Bool   // some endpoint
	checks     flightGroup   // by endpoint
}

// suspectEndpoints makes every endpoint a suspect. That voids the checks in flight.
func (d *dispatcher) suspectEndpoints() {
	d.suspects.Store(&suspectSet{isCleared: make([]atomic.Bool, len(d.endpoints)), checks: flightGroup{notifier: &d.notifier}})
}

// clearSuspect returns an error unless a call may be sent to an endpoint. Concurrent calls share a check.
func (d *dispatcher) clearSuspect(ctx context.Context, at uint32, r *call) error {
	s := d.suspects.Load()
	if !r.isProven || s.isCleared[at].Load() || !d.needsSignature() {
		return nil
	}

	return s.checks.do(ctx, d.endpoints[at], func() error {
		if s.isCleared[at].Load() { // Another call's check has just ended.
			return nil
		}
		if err := d.guard.checkEndpoint(ctx, d.direct().confinedTo(at)); err != nil {
			return err
		}
		s.isCleared[at].Store(true)
		s.hasCleared.Store(true)
		return nil
	})
}

// clearFirstEndpoint makes the check that a proven write would need, unless some endpoint has passed it.
// A write calls it before it notes the ledger's known size. A new client could otherwise be given the
// receipt of any earlier, equal write.
func (d *dispatcher) clearFirstEndpoint(ctx context.Context) error {
	if d.suspects.Load().hasCleared.Load() {
		return nil
	}
	_, err := d.do(ctx, &call{method: http.MethodPost, change: true, isProven: true, isOnlyCheck: true})
	return err
}

// doAt makes one attempt of a read at one endpoint.
func (d *dispatcher) doAt(ctx context.Context, at uint32, r *call) (*response, error) {
	if err := d.checkGeneration(at); err != nil {
		return nil, err
	}
	endpoint := d.endpoints[at]
	return d.attempt(ctx, endpoint, d.spareEndpoints(endpoint, nil), r)
}

// A failedCheck is the reason why a suspect has not received a proven write.
type failedCheck struct {
	err     error
	isFinal bool // another check would fail too
}

// failedChecks has the last failed check of each endpoint during one call.
type failedChecks map[uint32]failedCheck

func (f *failedChecks) record(at uint32, err error, isTransient bool) {
	if *f == nil {
		*f = failedChecks{}
	}
	(*f)[at] = failedCheck{err: err, isFinal: isDistrust(err) || !isTransient}
}

func (f failedChecks) countFinal() (n int) {
	for _, check := range f {
		if check.isFinal {
			n++
		}
	}
	return n
}

// awaitsFirstCheckpoint reports whether some endpoint is a ledger without a checkpoint.
func (f failedChecks) awaitsFirstCheckpoint() bool {
	for _, check := range f {
		if check.err == errNoCheckpoint {
			return true
		}
	}
	return false
}

// explain returns the error of a write for which no endpoint has passed the check.
func (f failedChecks) explain(endpoints []string) error {
	e := new(NoTrustedEndpointError)
	var causes []string
	untrusted := 0
	for _, at := range slices.Sorted(maps.Keys(f)) {
		check := f[at]
		causes = append(causes, fmt.Sprintf("%s: %v", endpoints[at], check.err))
		switch {
		case isDistrust(check.err):
			untrusted++
			e.Verdict = check.err
		case isVerdict(check.err):
			// A rotation has overtaken the checkpoint, so the next one may pass.
		case check.isFinal:
			// The write would have failed in the same way, for example with a lost access key.
			return check.err
		default:
			e.outages = append(e.outages, check.err)
		}
	}

	e.causes = strings.Join(causes, "; ")
	e.mayPassLater = untrusted < len(endpoints)
	return e
}

// A NoTrustedEndpointError has the details of [ErrNoTrustedEndpoint], which it matches. It wraps the
// errors of the endpoints that could not be asked.
type NoTrustedEndpointError struct {
	// Verdict is why an endpoint's checkpoint was rejected, or nil if none was. It is not wrapped,
	// because it is no verdict on the write.
	Verdict error

	causes       string
	outages      []error
	mayPassLater bool // some endpoint has not presented an untrusted checkpoint
}

func (e *NoTrustedEndpointError) Error() string {
	const (
		prefix = "client: nothing was written by this attempt, because "
		remedy = "; check the endpoint and the verifier key; after a restore, give the client the new verifier key, " +
			"and accept any loss with scribe trust accept-loss"
	)
	switch {
	case e.Verdict == nil:
		return prefix + "the ledger's checkpoint could not be checked: " + e.causes
	case e.mayPassLater:
		return prefix + "some endpoints could not be asked, and among the others " +
			ErrNoTrustedEndpoint.Error() + ": " + e.causes
	}
	return prefix + ErrNoTrustedEndpoint.Error() + ": " + e.causes + remedy
}

func (e *NoTrustedEndpointError) Unwrap() []error {
	return append([]error{ErrNoTrustedEndpoint}, e.outages...)
}
