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
)

// ErrOutdated says that the client has seen the cluster that a fail-over has made, and an endpoint has not shown that it belongs to it.
var ErrOutdated = errors.New("the ledger has failed over, and this endpoint is not known to belong to the new cluster")

// routing is the choice among several endpoints of a ledger with regions.
type routing struct {
	on    atomic.Bool // an answer has shown that there are regions
	ahead atomic.Bool // the next call measures, although none has

	mu    sync.Mutex
	table *routeTable
}

// with calls f while nobody else uses the table.
func (r *routing) with(f func(t *routeTable, now time.Time)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(r.table, time.Now())
}

// want is what a call needs of an endpoint.
func (r *call) want() requestClass {
	path, rawQuery, _ := strings.Cut(r.target, "?")
	below := func(prefix string) bool { return strings.HasPrefix(path, prefix) }
	switch {
	case below("/v1/admin/"), !slices.ContainsFunc([]string{"/v1/", "/verify/", "/checkpoint", "/tile/"}, below):
		return requestClass{Kind: kindAny}
	case r.method != http.MethodGet:
		return requestClass{Kind: kindWrite}
	}
	q, _ := url.ParseQuery(rawQuery) // this package has written it
	if q.Get("consistency") != "stale" {
		return requestClass{Kind: kindRead}
	}
	bound, _ := time.ParseDuration(q.Get("max_staleness")) // 0 for none
	return requestClass{Kind: kindStaleRead, MaxStaleness: bound}
}

// round is the order in which a call tries the endpoints once.
type round struct {
	first, n uint32
	order    []int // nil for the user's order, from first on
}

func (r round) at(attempt uint32) uint32 {
	if r.order == nil {
		return (r.first + attempt) % r.n
	}
	return uint32(r.order[attempt%r.n])
}

func (c *Client) round(r *call, first uint32) round {
	out := round{first: first, n: uint32(len(c.endpoints))}
	if c.routing.on.Load() {
		want := r.want()
		c.routing.with(func(t *routeTable, now time.Time) { out.order = t.Order(want, int(first), now) })
	}
	return out
}

// reorder sorts the endpoints that a round has yet to try by what is known now: the neighbours of a silent one may be silent too.
func (c *Client) reorder(r *call, was round, tried uint32) round {
	next := c.round(r, was.first)
	if next.order == nil {
		return was
	}
	done := make([]int, tried, was.n)
	for i := range tried {
		done[i] = int(was.at(i))
	}
	next.order = append(done, slices.DeleteFunc(next.order, func(at int) bool { return slices.Contains(done, at) })...)
	return next
}

// nextRound measures again after a round in which no endpoint has served.
func (c *Client) nextRound(ctx context.Context, r *call, was round) round {
	if c.routing.on.Load() {
		c.measureNow(ctx, r.want())
	}
	return c.round(r, was.first)
}

// admit refuses an endpoint that a fail-over may have left behind.
func (c *Client) admit(at uint32) (err error) {
	if c.routing.on.Load() {
		c.routing.with(func(t *routeTable, _ time.Time) {
			if t.Outdated(int(at)) {
				err = fmt.Errorf("client: %s: %w", c.endpoints[at], ErrOutdated)
			}
		})
	}
	return err
}

// hear learns from the headers of an answer, and refuses the answer of a cluster that a fail-over has replaced.
func (c *Client) hear(endpoint string, resp *http.Response) error {
	if len(c.endpoints) == 1 {
		return nil
	}
	region, generation := resp.Header.Get("X-Scribe-Region"), generationOf(resp.Header)
	if region == "" && generation == 0 && (!c.routing.on.Load() || resp.StatusCode/100 != 2) {
		return nil // there are no regions, or a proxy may have answered
	}
	c.routing.with(func(t *routeTable, _ time.Time) {
		for at, e := range c.endpoints {
			if e != endpoint {
				continue
			}
			t.Heard(at, region, generation)
			if lag, err := time.ParseDuration(resp.Header.Get("X-Scribe-Staleness") + "s"); err == nil {
				t.Lags(at, lag)
			}
		}
	})
	c.routing.on.Store(true)
	if resp.StatusCode >= http.StatusInternalServerError {
		return nil // the node's own refusal says whether a write was applied
	}
	return c.admit(uint32(slices.Index(c.endpoints, endpoint)))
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

// record tells the table how an attempt has ended.
func (c *Client) record(ctx context.Context, at uint32, r *call, err error) {
	if !c.routing.on.Load() || ctx.Err() == context.Canceled {
		return
	}
	want := r.want()
	said, answered := errors.AsType[*Error](err)
	c.routing.with(func(t *routeTable, now time.Time) {
		switch {
		case err == nil, answered && said.Status < http.StatusInternalServerError:
			t.Served(int(at), want)
		case answered:
			t.Refused(int(at), want, now)
		default:
			t.Failed(int(at))
		}
	})
}
