package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/tlog"
)

// A ledger applies a proven write before the client can reject its checkpoint. After one untrusted
// checkpoint, every endpoint is therefore a suspect: it gets no proven write until it has presented a
// trusted checkpoint.

// ErrNoTrustedEndpoint indicates that the client has not sent a proven write, because it has met an
// untrusted checkpoint and no endpoint has presented a trusted one since. The write was not applied,
// unless an *OutcomeUnknownError reports an earlier attempt.
var ErrNoTrustedEndpoint = errors.New("this attempt was not applied, because no endpoint presents a trusted checkpoint")

// A guard is the trust of a client, as far as it decides where a request may go.
type guard interface {
	// checkEndpoint accepts the current checkpoint of the endpoint that via is confined to.
	checkEndpoint(ctx context.Context, via sender) error
	// reread takes over a replaced key file and an accepted loss.
	reread()
	// verifiedPin returns the pin of a client with verifier keys, and otherwise the zero value.
	verifiedPin() tlog.Checkpoint
}

// suspectEndpoints makes every endpoint a suspect. That voids the checks in flight.
func (d *dispatcher) suspectEndpoints() {
	isCleared := make([]atomic.Bool, len(d.endpoints))
	d.isCleared.Store(&isCleared)
}

// clearSuspect returns an error unless a call may be sent to an endpoint.
func (d *dispatcher) clearSuspect(ctx context.Context, at uint32, r *call) error {
	isCleared := d.isCleared.Load()
	if !r.isProven || isCleared == nil || (*isCleared)[at].Load() {
		return nil
	}
	if err := d.guard.checkEndpoint(ctx, d.direct().confinedTo(at)); err != nil {
		return err
	}
	(*isCleared)[at].Store(true)
	return nil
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

// explain returns the error of a write for which no endpoint has passed the check. It does not wrap
// a verdict on a checkpoint, because that is no verdict on the write.
func (f failedChecks) explain(endpoints []string) error {
	var causes []string
	var outages []error
	untrusted := 0
	for _, at := range slices.Sorted(maps.Keys(f)) {
		check := f[at]
		causes = append(causes, fmt.Sprintf("%s: %v", endpoints[at], check.err))
		switch {
		case isDistrust(check.err):
			untrusted++
		case isVerdict(check.err):
			// A rotation has overtaken the checkpoint, so the next one may pass.
		case check.isFinal:
			// The write would have failed in the same way, for example with a lost access key.
			return check.err
		default:
			outages = append(outages, check.err)
		}
	}
	if untrusted < len(endpoints) {
		return &uncheckedError{causes: strings.Join(causes, "; "), outages: outages}
	}
	return fmt.Errorf("client: %w: %s; after a restore, give the client the new verifier key, and accept any "+
		"loss with scribe trust accept-loss", ErrNoTrustedEndpoint, strings.Join(causes, "; "))
}

// An uncheckedError is an ErrNoTrustedEndpoint that may end without the operator, because some
// endpoint has not presented any checkpoint.
type uncheckedError struct {
	causes  string
	outages []error
}

func (e *uncheckedError) Error() string {
	return "client: this attempt was not applied, because some endpoints could not be asked, and among the " +
		"others no endpoint presents a trusted checkpoint: " + e.causes
}

func (e *uncheckedError) Unwrap() []error { return append([]error{ErrNoTrustedEndpoint}, e.outages...) }
