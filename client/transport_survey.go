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

	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/cluster/route"
)

const (
	// suspectAfter is how long a request to a ledger with regions waits before it probes all
	// endpoints.
	suspectAfter = 400 * time.Millisecond
	// headStart is how long only the first endpoint is probed while no regions are known. In a
	// ledger without regions, the others are then never probed.
	headStart = 20 * time.Millisecond
)

// errUnfit ends an attempt when its endpoint is silent or unable to serve the request, and another
// endpoint can serve it.
const errUnfit = timeoutError("no response to this request, and /health does not report the node as ready")

// surveyIfDue surveys the endpoints if a survey is due. If too little is known about the endpoints,
// the survey runs before the call. Otherwise it runs concurrently with the call. The caller must
// call join before it returns.
func (d *dispatcher) surveyIfDue(ctx context.Context, r *call) (join func()) {
	ahead := d.routing.ahead.Load()
	if !ahead && !d.routing.on.Load() {
		return func() {}
	}
	want := r.routingClass()
	var beside *route.Survey
	var due, first bool
	d.routing.withTable(func(t *route.Table, now time.Time) {
		if due, first = t.IsSurveyDue(want, now); due && !first && !ahead {
			beside = t.StartSurvey(want, route.NoEndpoint, now)
		}
	})
	if beside == nil {
		if first || ahead {
			d.measureNow(ctx, want)
			d.routing.ahead.Store(false)
		}
		return func() {}
	}
	var running sync.WaitGroup
	running.Go(func() { d.runSurvey(ctx, beside) })
	return running.Wait
}

// measureNow surveys the endpoints and waits for the result. Calls of the same class share a
// survey.
func (d *dispatcher) measureNow(ctx context.Context, want route.Class) {
	// The call itself reports a cancelled context.
	_ = d.surveys.do(ctx, fmt.Sprint("survey ", want), func() error {
		var s *route.Survey
		d.routing.withTable(func(t *route.Table, now time.Time) { s = t.StartSurvey(want, route.NoEndpoint, now) })
		d.runSurvey(ctx, s)
		return nil
	})
}

// guardAttempt starts a watchdog for an attempt. In a ledger with regions, it probes all endpoints
// concurrently, because a whole region may be silent.
func (d *dispatcher) guardAttempt(ctx context.Context, endpoint string, spare []string, r *call, cancel context.CancelCauseFunc) (stop func()) {
	if len(spare) == 0 || !d.routing.on.Load() {
		return d.startWatchdog(ctx, endpoint, spare, cancel)
	}
	return runAfter(ctx, min(suspectAfter, probeTime(ctx, 0)), func(ctx context.Context) {
		for ctx.Err() == nil {
			if d.shouldLeave(ctx, endpoint, r.routingClass()) {
				cancel(errUnfit)
				return
			}
			_ = backoff.Sleep(ctx, suspectAfter) // The loop condition handles cancellation.
		}
	})
}

// shouldLeave surveys the endpoints on behalf of all calls that wait for endpoint, and reports
// whether they should abandon it.
func (d *dispatcher) shouldLeave(ctx context.Context, endpoint string, want route.Class) bool {
	return errLeave == d.surveys.do(ctx, fmt.Sprint("suspect ", endpoint, want), func() (err error) {
		var s *route.Survey
		d.routing.withTable(func(t *route.Table, now time.Time) { s = t.StartSurvey(want, slices.Index(d.endpoints, endpoint), now) })
		d.runSurvey(ctx, s)
		d.routing.withTable(func(*route.Table, time.Time) {
			if err = ctx.Err(); err == nil && s.ShouldAbandon() {
				err = errLeave
			}
		})
		return err
	})
}

// errLeave makes all calls that wait for the same survey abandon their endpoint. It is not a
// timeout error, because a timeout would make each call survey again.
var errLeave = errors.New("leave the endpoint")

// runSurvey probes all endpoints concurrently until the survey ends. If ctx has a deadline, the
// survey takes at most a quarter of the remaining time, which leaves the rest for the call that is
// waiting for it.
func (d *dispatcher) runSurvey(ctx context.Context, s *route.Survey) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithTimeout(ctx, probeTime(ctx, 0))
	defer cancel()
	news := make(chan struct{}, len(d.endpoints))
	for at, endpoint := range d.endpoints {
		running.Go(func() {
			if at > 0 && !d.routing.on.Load() && backoff.Sleep(ctx, headStart) != nil {
				return
			}
			v, err := d.probes.await(ctx, endpoint+"/health", 0, func(ctx context.Context) (route.Vitals, error) {
				return d.fetchVitals(ctx, endpoint)
			})
			d.routing.withTable(func(_ *route.Table, now time.Time) {
				if err == nil {
					s.RecordResponse(at, v, now)
				} else if ctx.Err() == nil {
					s.RecordFailure(at, now)
				}
			})
			news <- struct{}{}
		})
	}
	for left := route.SurveyTimeout; left > 0 && ctx.Err() == nil; {
		select {
		case <-news:
		case <-time.After(left):
		case <-ctx.Done():
		}
		d.routing.withTable(func(_ *route.Table, now time.Time) { left = s.RemainingWait(now) })
	}
	d.routing.withTable(func(_ *route.Table, now time.Time) { s.Finish(now) })
}

// fetchVitals requests /health from an endpoint. The round trip excludes the time to connect.
func (d *dispatcher) fetchVitals(ctx context.Context, endpoint string) (route.Vitals, error) {
	began := time.Now()
	var connecting atomic.Int64
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connecting.Store(int64(time.Since(began))) }})
	r := &call{method: http.MethodGet, target: "/health", limit: maxSmallResponse, status: http.StatusServiceUnavailable, probe: true}
	resp, err := d.sendRequest(ctx, endpoint, r)
	if err != nil {
		return route.Vitals{}, err
	}
	defer resp.Body.Close()
	a, err := d.readResponse(endpoint, r, resp)
	if err != nil {
		return route.Vitals{}, err
	}
	var h struct {
		Health
		Seconds float64 `json:"staleness_seconds"`
	}
	err = json.Unmarshal(a.body, &h)
	return route.Vitals{RoundTrip: time.Since(began) - time.Duration(connecting.Load()), Region: h.Region,
		Ready: a.status == http.StatusOK && h.Leader != 0, Leads: h.Role == "leader", LeaderRegion: h.LeaderRegion,
		Staleness: time.Duration(h.Seconds * float64(time.Second))}, err
}
