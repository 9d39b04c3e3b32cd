package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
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

// noTrustedEndpoint returns the error of a write, given why each endpoint's checkpoint was rejected. It
// does not wrap those causes, because they are no verdict on the write.
func (d *dispatcher) noTrustedEndpoint(rejected map[uint32]error) error {
	var causes []string
	for _, at := range slices.Sorted(maps.Keys(rejected)) {
		causes = append(causes, fmt.Sprintf("%s: %v", d.endpoints[at], rejected[at]))
	}
	return fmt.Errorf("client: %w: %s; after a restore, give the client the new verifier key, and accept any "+
		"loss with scribe trust accept-loss", ErrNoTrustedEndpoint, strings.Join(causes, "; "))
}
