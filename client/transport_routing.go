package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/route"
)

// ErrOutdated indicates that the client has seen the cluster created by a failover, and an
// endpoint has not shown that it belongs to that cluster.
var ErrOutdated = errors.New("the ledger has failed over, and this endpoint is not known to belong to the new cluster")

// routing holds the state for choosing among the endpoints of a ledger with regions.
type routing struct {
	on    atomic.Bool // a response has shown that the ledger has regions
	ahead atomic.Bool // the next call surveys the endpoints even if on is false

	restores atomic.Uint64 // counts the calls of forgetGenerations

	mu    sync.Mutex
	table *route.Table
}

// withTable calls f with exclusive access to the table.
func (r *routing) withTable(f func(t *route.Table, now time.Time)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(r.table, time.Now())
}

// routingClass classifies a call for routing.
func (r *call) routingClass() route.Class {
	path, rawQuery, _ := strings.Cut(r.target, "?")
	below := func(prefix string) bool { return strings.HasPrefix(path, prefix) }
	switch {
	case below("/v1/admin/"), !slices.ContainsFunc([]string{"/v1/", "/verify/", "/checkpoint", "/tile/"}, below):
		return route.Class{Kind: route.Any}
	case r.method != http.MethodGet && path != getPath:
		return route.Class{Kind: route.Write}
	}
	q, _ := url.ParseQuery(rawQuery) // This package built the query.
	if q.Get("consistency") != "stale" {
		return route.Class{Kind: route.Read}
	}
	bound, _ := time.ParseDuration(q.Get("max_staleness")) // 0 if absent
	return route.Class{Kind: route.StaleRead, MaxStaleness: bound}
}

// A round is the order in which a call tries each endpoint once.
type round struct {
	first, n uint32
	order    []int // nil means the configured order, starting at first

	// isChosen indicates that the endpoint chosen comes before that order; see chooseMember.
	isChosen bool
	chosen   uint32
}

// startingAt returns a round in the configured order that tries one endpoint first.
func (r round) startingAt(at int) round {
	if at != route.NoEndpoint && r.order == nil {
		r.isChosen, r.chosen = true, uint32(at)
	}
	return r
}

func (r round) endpointAt(attempt uint32) uint32 {
	placeOfChosen := (r.chosen + r.n - r.first) % r.n
	switch {
	case r.order != nil:
		return uint32(r.order[attempt%r.n])
	case r.isChosen && attempt == 0:
		return r.chosen
	case r.isChosen && attempt <= placeOfChosen:
		return (r.first + attempt - 1) % r.n
	}
	return (r.first + attempt) % r.n
}

func (d *dispatcher) newRound(r *call, first uint32) round {
	out := round{first: first, n: uint32(len(d.endpoints))}
	if d.routing.on.Load() {
		want := r.routingClass()
		d.routing.withTable(func(t *route.Table, now time.Time) { out.order = t.OrderFor(want, int(first), now) })
	}
	return out
}

// reorderRound sorts the untried endpoints of a round by their current rank. If one endpoint was
// silent, others in its region may be too.
func (d *dispatcher) reorderRound(r *call, was round, tried uint32) round {
	next := d.newRound(r, was.first)
	if next.order == nil {
		return was
	}
	done := make([]int, tried, was.n)
	for i := range tried {
		done[i] = int(was.endpointAt(i))
	}
	next.order = append(done, slices.DeleteFunc(next.order, func(at int) bool { return slices.Contains(done, at) })...)
	return next
}

// nextRound surveys the endpoints again after a round in which none served the call.
func (d *dispatcher) nextRound(ctx context.Context, r *call, was round) round {
	if d.routing.on.Load() {
		d.measureNow(ctx, r.routingClass())
	}
	return d.newRound(r, was.first)
}

// checkGeneration rejects an endpoint that may belong to a cluster replaced by a failover.
func (d *dispatcher) checkGeneration(at uint32) error {
	if !d.isOutdated(at) {
		return nil
	}
	// Such an endpoint gets no request for a checkpoint, which would cause this otherwise.
	d.guard.reread()
	if !d.isOutdated(at) {
		return nil
	}
	return fmt.Errorf("client: %s: %w", d.endpoints[at], ErrOutdated)
}

func (d *dispatcher) isOutdated(at uint32) (isOutdated bool) {
	if d.routing.on.Load() {
		d.routing.withTable(func(t *route.Table, _ time.Time) { isOutdated = t.IsOutdated(int(at)) })
	}
	return isOutdated
}

// forgetGenerations starts again after a restore, which may have returned to an earlier generation.
func (d *dispatcher) forgetGenerations() {
	d.routing.withTable(func(t *route.Table, _ time.Time) { t.ForgetGenerations() })
	d.routing.restores.Add(1)
}

// leave starts later calls at another endpoint, unless they have moved already.
func (d *dispatcher) leave(at uint32) {
	d.preferred.CompareAndSwap(at, (at+1)%uint32(len(d.endpoints)))
	for other := range d.endpoints {
		// The response may have come from a chosen member instead.
		d.recordRole(other, route.Unknown, "")
	}
	if d.routing.on.Load() {
		d.routing.withTable(func(t *route.Table, _ time.Time) { t.RecordFailure(int(at)) })
	}
}

// observeResponse updates the table from response headers, and rejects a response from a cluster
// that a failover has replaced.
func (d *dispatcher) observeResponse(endpoint string, resp *http.Response) error {
	if len(d.endpoints) == 1 {
		return nil
	}
	d.observeRole(endpoint, resp.Header)

	region, generation := resp.Header.Get("X-Scribe-Region"), generationOf(resp.Header)
	if region == "" && generation == 0 && (!d.routing.on.Load() || resp.StatusCode/100 != 2) {
		return nil // The ledger has no regions, or a proxy responded.
	}
	d.routing.withTable(func(t *route.Table, _ time.Time) {
		for at, e := range d.endpoints {
			if e != endpoint {
				continue
			}
			t.RecordHeaders(at, region, generation)
			if lag, err := time.ParseDuration(resp.Header.Get("X-Scribe-Staleness") + "s"); err == nil {
				t.RecordStaleness(at, lag)
			}
		}
	})
	d.routing.on.Store(true)
	if resp.StatusCode >= http.StatusInternalServerError {
		return nil // The node's own error reports whether a write was applied.
	}
	return d.checkGeneration(uint32(slices.Index(d.endpoints, endpoint)))
}

func generationOf(h http.Header) uint64 {
	text := h.Get("X-Scribe-Generation")
	if text == "" {
		return 0
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// recordAttempt records the outcome of an attempt in the table.
func (d *dispatcher) recordAttempt(at uint32, r *call, err error) {
	if !d.routing.on.Load() {
		return
	}
	want := r.routingClass()
	serverErr, answered := errors.AsType[*Error](err)
	d.routing.withTable(func(t *route.Table, now time.Time) {
		switch {
		case err == nil, answered && serverErr.Status < http.StatusInternalServerError:
			t.RecordServed(int(at), want)
		case answered:
			t.RecordRejection(int(at), want, now)
		default:
			t.RecordFailure(int(at))
		}
	})
}
