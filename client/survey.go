package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// suspectAfter is how long a request to a ledger with regions waits before all endpoints are probed.
	suspectAfter = 400 * time.Millisecond
	// headStart is how long the first endpoint alone is probed while no regions are known: without any, the others are not disturbed.
	headStart = 20 * time.Millisecond
)

// errUnfit ends an attempt at an endpoint that a survey has found silent or unable, while another one is neither.
const errUnfit = timeoutError("it does not answer this request, and /health does not say that it can")

// measure surveys the endpoints if that is due: before the call where too little is known, else beside it. The call ends with join.
func (c *Client) measure(ctx context.Context, r *call) (join func()) {
	ahead := c.routing.ahead.Load()
	if !ahead && !c.routing.on.Load() {
		return func() {}
	}
	want := r.want()
	var beside *latencySurvey
	var due, first bool
	c.routing.with(func(t *routeTable, now time.Time) {
		if due, first = t.Due(want, now); due && !first && !ahead {
			beside = t.Begin(want, noEndpoint, now)
		}
	})
	if beside == nil {
		if first || ahead {
			c.measureNow(ctx, want)
			c.routing.ahead.Store(false)
		}
		return func() {}
	}
	var running sync.WaitGroup
	running.Go(func() { c.survey(ctx, beside) })
	return running.Wait
}

// measureNow surveys the endpoints. Calls that want the same share one survey.
func (c *Client) measureNow(ctx context.Context, want requestClass) {
	_ = c.shared.do(ctx, fmt.Sprint("survey ", want), func() error { // the call itself reports a context that has ended
		var s *latencySurvey
		c.routing.with(func(t *routeTable, now time.Time) { s = t.Begin(want, noEndpoint, now) })
		c.survey(ctx, s)
		return nil
	})
}

// guard is watchdog, or its like for a ledger with regions. That probes all endpoints at once, as a whole region may be silent.
func (c *Client) guard(ctx context.Context, endpoint string, spare []string, r *call, cancel context.CancelCauseFunc) (stop func()) {
	if len(spare) == 0 || !c.routing.on.Load() {
		return c.watchdog(ctx, endpoint, spare, cancel)
	}
	return after(ctx, min(suspectAfter, probeTime(ctx, 0)), func(ctx context.Context) {
		for ctx.Err() == nil {
			if c.shouldLeave(ctx, endpoint, r.want()) {
				cancel(errUnfit)
				return
			}
			_ = sleep(ctx, suspectAfter) // the loop looks at the context
		}
	})
}

// shouldLeave surveys the endpoints for the calls that wait at one.
func (c *Client) shouldLeave(ctx context.Context, endpoint string, want requestClass) bool {
	return errLeave == c.shared.do(ctx, fmt.Sprint("suspect ", endpoint, want), func() (err error) {
		var s *latencySurvey
		c.routing.with(func(t *routeTable, now time.Time) { s = t.Begin(want, slices.Index(c.endpoints, endpoint), now) })
		c.survey(ctx, s)
		c.routing.with(func(*routeTable, time.Time) {
			if err = ctx.Err(); err == nil && s.Leave() {
				err = errLeave
			}
		})
		return err
	})
}

// errLeave is the verdict that calls share. It is no timeout, for which each of them would survey again.
var errLeave = errors.New("leave the endpoint")

// survey probes all endpoints at once, for as long as the policy has patience. Before a near deadline it leaves most of the time to the call.
func (c *Client) survey(ctx context.Context, s *latencySurvey) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithTimeout(ctx, probeTime(ctx, 0))
	defer cancel()
	news := make(chan struct{}, len(c.endpoints))
	for at, endpoint := range c.endpoints {
		running.Go(func() {
			if at > 0 && !c.routing.on.Load() && sleep(ctx, headStart) != nil {
				return
			}
			v, err := c.vitals(ctx, endpoint)
			c.routing.with(func(_ *routeTable, now time.Time) {
				if err == nil {
					s.Answered(at, v, now)
				} else if ctx.Err() == nil {
					s.Failed(at, now)
				}
			})
			news <- struct{}{}
		})
	}
	for left := surveyTimeout; left > 0 && ctx.Err() == nil; {
		select {
		case <-news:
		case <-time.After(left):
		case <-ctx.Done():
		}
		c.routing.with(func(_ *routeTable, now time.Time) { left = s.Patience(now) })
	}
	c.routing.with(func(_ *routeTable, now time.Time) { s.End(now) })
}

// vitals asks an endpoint for /health. The time to connect is no part of the round trip.
func (c *Client) vitals(ctx context.Context, endpoint string) (endpointVitals, error) {
	began := time.Now()
	var connecting atomic.Int64
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connecting.Store(int64(time.Since(began))) }})
	r := &call{method: http.MethodGet, target: "/health", limit: maxAnswer, status: http.StatusServiceUnavailable, probe: true}
	resp, err := c.send(ctx, endpoint, r)
	if err != nil {
		return endpointVitals{}, err
	}
	defer resp.Body.Close()
	a, err := c.receive(endpoint, r, resp)
	if err != nil {
		return endpointVitals{}, err
	}
	var h struct {
		Health
		Seconds float64 `json:"staleness_seconds"`
	}
	err = json.Unmarshal(a.body, &h)
	return endpointVitals{RoundTrip: time.Since(began) - time.Duration(connecting.Load()), Region: h.Region,
		Ready: a.status == http.StatusOK && h.Leader != 0, Leads: h.Role == "leader", LeaderRegion: h.LeaderRegion,
		Staleness: time.Duration(h.Seconds * float64(time.Second))}, err
}
