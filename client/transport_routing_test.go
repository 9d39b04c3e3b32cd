package client

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
)

// A place is one member of a globe. Its region is its name without the digit.
type place struct {
	roundTrip  time.Duration
	staleness  time.Duration
	generation int
	leader     string // default eu1
	fenced     bool
	requests   int // excluding probes
	probes     int
}

// A globe is a transport to members at simulated distances. Its tests run under synctest, so times
// are exact and goroutine leaks fail the test.
type globe struct {
	t      *testing.T
	mu     sync.Mutex
	places map[string]*place
	flat   bool   // the ledger has no regions
	served string // the member that served the last request
	*Client
}

const silent = time.Hour

func onGlobe(t *testing.T, o Options, test func(g *globe)) {
	synctest.Test(t, func(t *testing.T) {
		g := &globe{t: t, places: map[string]*place{}}
		var endpoints []string
		for i, name := range []string{"ap1", "eu2", "eu1", "us1", "us2"} {
			g.places[name] = &place{roundTrip: []time.Duration{149, 80, 81, 2, 3}[i] * time.Millisecond}
			endpoints = append(endpoints, "https://"+name)
		}
		// The wrapper hides the CloseIdleConnections method that g has from its client.
		o.HTTPClient, o.Key = &http.Client{Transport: struct{ http.RoundTripper }{g}}, "scribe_secret"
		g.Client = newTestClient(t, endpoints, o)
		test(g)
	})
}

func (g *globe) RoundTrip(r *http.Request) (*http.Response, error) {
	name, probe := r.URL.Host, r.URL.Path == "/health"
	if probe != (r.Header.Get("Authorization") == "") {
		g.t.Errorf("%s: the key goes with all requests but probes", r.URL)
	}
	g.mu.Lock()
	p := g.places[name]
	if probe {
		p.probes++
	} else {
		p.requests++
	}
	roundTrip := p.roundTrip
	g.mu.Unlock()
	if err := backoff.Sleep(r.Context(), roundTrip); err != nil {
		return nil, err
	}
	// A probe can outlive its call, and then runs while the test changes the members.
	g.mu.Lock()
	defer g.mu.Unlock()
	status, h, body := 200, http.Header{"X-Scribe-Seq": {"1"}}, `{"seq":1}`
	if !g.flat {
		h.Set("X-Scribe-Region", name[:2])
		h.Set("X-Scribe-Generation", fmt.Sprint(p.generation))
	}
	bound, _ := time.ParseDuration(r.URL.Query().Get("max_staleness"))
	leader := cmp.Or(p.leader, "eu1")
	switch {
	case p.fenced, bound > 0 && p.staleness > bound:
		status, body = 503, `{"code":"not_ready"}`
		h.Set("Content-Type", "application/problem+json")
	case probe:
		body = fmt.Sprintf(`{"node_id":1,"leader":1,"region":%q,"leader_region":%q,"role":%q,"staleness_seconds":%v}`,
			name[:2], leader[:2], map[bool]string{true: "leader"}[name == leader], p.staleness.Seconds())
	default:
		g.served = name
	}
	return &http.Response{StatusCode: status, Header: h, Body: io.NopCloser(strings.NewReader(body))}, nil
}

// set changes the members whose names start with prefix.
func (g *globe) set(prefix string, change func(*place)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for name, p := range g.places {
		if strings.HasPrefix(name, prefix) {
			change(p)
		}
	}
}

const (
	aWrite     = "PUT /v1/kv/a"
	aRead      = "GET /v1/kv/a"
	aStaleRead = "GET /v1/kv/a?consistency=stale"
	aFreshRead = "GET /v1/kv/a?consistency=stale&max_staleness=5s"
)

func (g *globe) try(request string) error {
	method, target, _ := strings.Cut(request, " ")
	_, err := g.do(g.t.Context(), &call{method: method, target: target, change: method != "GET"})
	return err
}

// reaches repeats a request until a member with the prefix serves it. Every request must succeed. A
// limit of 0 allows one request.
func (g *globe) reaches(request, prefix string, limit time.Duration) {
	g.t.Helper()
	for began := time.Now(); ; {
		err := g.try(request)
		there, took := strings.HasPrefix(g.served, prefix), time.Since(began)
		if err != nil || took > limit && (limit > 0 || !there) {
			g.t.Fatalf("%s is served by %s after %v, want %s within %v: %v", request, g.served, took, prefix, limit, err)
		}
		if there {
			return
		}
	}
}

func TestRoutingByKind(t *testing.T) {
	onGlobe(t, Options{}, func(g *globe) {
		g.reaches(aRead, "ap1", 0)
		g.reaches(aRead, "us1", 0)
		g.reaches(aWrite, "eu1", 0)
		for range 3000 { // No survey waits for the distant members.
			g.reaches(aStaleRead, "us1", 3*time.Millisecond)
		}
		if n := g.places["ap1"].probes; n > 10 {
			t.Errorf("%d probes of one member in 6 seconds", n)
		}
		g.set("", func(p *place) { p.leader = "ap1" })
		g.reaches(aWrite, "ap1", 2*time.Second)
	})
}

func TestRoutingLeavesAndReturns(t *testing.T) {
	for _, c := range []struct {
		request, from, to string
		prefer            []string
		back              time.Duration
	}{
		{aStaleRead, "us", "eu", nil, 1200 * time.Millisecond},
		{aRead, "ap", "eu", []string{"ap", "eu"}, 12 * time.Second},
		{aWrite, "eu", "us", nil, 12 * time.Second},
	} {
		for _, roundTrip := range []time.Duration{550 * time.Millisecond, 900 * time.Millisecond, silent} {
			t.Run(fmt.Sprint(c.from, " ", roundTrip), func(t *testing.T) {
				onGlobe(t, Options{Measure: true, Regions: c.prefer}, func(g *globe) {
					g.reaches(c.request, c.from, 0)
					was := g.places[g.served].roundTrip
					g.set(c.from, func(p *place) { p.roundTrip = roundTrip })
					g.reaches(c.request, c.to, 2*time.Second)
					for range 200 {
						g.reaches(c.request, c.to, 0)
					}
					g.set(c.from, func(p *place) { p.roundTrip = was })
					g.reaches(c.request, c.from, c.back)
				})
			})
		}
	}
}

func TestRoutingByFreshness(t *testing.T) {
	onGlobe(t, Options{Measure: true}, func(g *globe) {
		g.set("us", func(p *place) { p.staleness = time.Minute })
		g.reaches(aFreshRead, "eu", 0)
		if n := g.places["us1"].requests; n > 0 {
			t.Errorf("a member that reports lag got %d requests", n)
		}
		g.reaches(aStaleRead, "us", 0)
		g.set("us", func(p *place) { p.staleness = time.Second })
		g.reaches(aFreshRead, "us", 2*time.Second)
	})
}

func TestRoutingLeavesFencedMembers(t *testing.T) {
	onGlobe(t, Options{Measure: true}, func(g *globe) {
		g.reaches(aWrite, "eu1", 0)
		g.set("eu", func(p *place) { p.fenced = true })
		g.reaches(aWrite, "us", 170*time.Millisecond)
		g.reaches(aWrite, "us", 3*time.Millisecond)
	})
}

func TestRoutingNeverGoesBack(t *testing.T) {
	onGlobe(t, Options{Measure: true}, func(g *globe) {
		g.reaches(aWrite, "eu1", 0)
		g.set("us", func(p *place) { p.generation, p.leader = 2, "us1" })
		g.reaches(aWrite, "us1", 2*time.Second)
		g.set("", func(p *place) { p.requests = 0 })
		g.set("us", func(p *place) { p.fenced = true })
		if err := g.try(aWrite); !IsCode(err, CodeNotReady) || g.places["eu1"].requests+g.places["ap1"].requests > 0 {
			t.Errorf("the cluster before got a write: %v", err)
		}
		g.set("eu", func(p *place) { p.generation = 2 })
		g.reaches(aWrite, "eu1", 0)

		g.set("", func(p *place) { p.generation, p.fenced = 0, false }) // as if behind a load balancer
		if err := g.try(aWrite); !errors.Is(err, ErrOutdated) || !errors.As(err, new(*OutcomeUnknownError)) {
			t.Errorf("a receipt of the cluster before: %v", err)
		}
	})
}

func TestRoutingIsOffWithoutRegions(t *testing.T) {
	for measure, probes := range map[bool]int{false: 0, true: 1} {
		onGlobe(t, Options{Measure: measure}, func(g *globe) {
			g.flat, g.places["ap1"].roundTrip = true, 15*time.Millisecond
			for range 200 {
				g.reaches(aRead, "ap1", 0)
			}
			if first, other := g.places["ap1"].probes, g.places["us1"].probes; first != probes || other > 0 {
				t.Errorf("Measure %v: %d and %d probes", measure, first, other)
			}
		})
	}
}
