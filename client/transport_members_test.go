package client

import (
	"cmp"
	"errors"
	"io"
	"maps"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A fakeMember is an endpoint of a fakeCluster.
type fakeMember struct {
	roles   []string // of its responses, in turn; a load balancer has several
	cluster string   // default "ours"
	latency time.Duration
	status  int // default 200
	isDown  bool
	isBusy  bool

	responses int
}

// A fakeCluster is a transport to the members a, b and c. Its tests run under synctest.
type fakeCluster struct {
	t      *testing.T
	client *Client

	mu       sync.Mutex
	members  map[string]*fakeMember
	requests map[string]int // by member, without the probes
	probes   int
}

// inFakeCluster runs test in a cluster that c leads.
func inFakeCluster(t *testing.T, test func(f *fakeCluster)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeCluster{t: t, requests: map[string]int{}, members: map[string]*fakeMember{
			"a": {roles: []string{"follower"}, latency: 2 * time.Millisecond},
			"b": {roles: []string{"follower"}, latency: 2 * time.Millisecond},
			"c": {roles: []string{"leader"}, latency: time.Millisecond},
		}}
		o := Options{HTTPClient: &http.Client{Transport: f}, Key: "scribe_secret"}
		f.client = newTestClient(t, []string{"https://a", "https://b", "https://c"}, o)
		test(f)
	})
}

func (f *fakeCluster) RoundTrip(r *http.Request) (*http.Response, error) {
	f.mu.Lock()
	f.members[r.URL.Host].responses++
	m := *f.members[r.URL.Host]
	if r.URL.Path == "/livez" {
		f.probes++
		if r.Header.Get("Authorization") != "" {
			f.t.Error("a probe has the access key")
		}
		m.status = 0
	} else {
		f.requests[r.URL.Host]++
	}
	f.mu.Unlock()

	if m.isDown {
		return nil, errors.New("connection refused")
	}
	if err := backoff.Sleep(r.Context(), m.latency); err != nil {
		return nil, err
	}

	header, body := http.Header{"X-Scribe-Seq": {"1"}}, `{"seq":1,"entries":[]}`
	if len(m.roles) > 0 {
		header.Set("X-Scribe-Role", m.roles[m.responses%len(m.roles)])
		header.Set("X-Scribe-Cluster", cmp.Or(m.cluster, "ours"))
	}
	if m.isBusy {
		header.Set("X-Scribe-Busy", "1")
	}
	if m.status != 0 {
		header.Set("Content-Type", "application/problem+json")
		body = `{"code":"overloaded"}`
	}
	return &http.Response{StatusCode: cmp.Or(m.status, 200), Header: header, Body: io.NopCloser(strings.NewReader(body))}, nil
}

func (f *fakeCluster) change(name string, change func(*fakeMember)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(f.members[name])
}

// send repeats a request, which must always succeed. It returns how often each member has received it.
func (f *fakeCluster) send(request string, times int) map[string]int {
	f.t.Helper()
	method, target, _ := strings.Cut(request, " ")
	for range times {
		_, err := f.client.do(f.t.Context(), &call{method: method, target: target, change: method != "GET"})
		testkit.NoError(f.t, err)
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	defer clear(f.requests)
	return maps.Clone(f.requests)
}

// wantAll checks that one member receives all of 20 requests.
func (f *fakeCluster) wantAll(request, name string) {
	f.t.Helper()
	if got := f.send(request, 20); !maps.Equal(got, map[string]int{name: 20}) {
		f.t.Errorf("%s went to %v, want only %s", request, got, name)
	}
}

// wantMost checks that, after a while, one member receives nine tenths of the reads.
func (f *fakeCluster) wantMost(name string) {
	f.t.Helper()
	f.send(aRead, 300)
	if got := f.send(aRead, 200); got[name] < 180 {
		f.t.Errorf("the reads went to %v, want most at %s", got, name)
	}
}

func (f *fakeCluster) countProbes() int {
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.probes
}

func TestOnlyWritesFollowTheLeader(t *testing.T) {
	inFakeCluster(t, func(f *fakeCluster) {
		f.send(aWrite, 10)
		f.wantAll(aWrite, "c")
		for _, request := range []string{aStaleRead, "GET /v1/range", "POST /v1/admin/any"} {
			f.wantAll(request, "a")
		}

		f.change("c", func(m *fakeMember) { m.roles = []string{"follower"} })
		f.change("b", func(m *fakeMember) { m.roles = []string{"leader"} })
		time.Sleep(10 * time.Second)
		f.send(aWrite, 5)
		f.wantAll(aWrite, "b")
	})
}

func TestFewCallsStartNoSearch(t *testing.T) {
	inFakeCluster(t, func(f *fakeCluster) {
		f.send(aWrite, 4)
		if probes := f.countProbes(); probes != 0 {
			t.Errorf("four writes have caused %d probes", probes)
		}
		f.send(aWrite, 1)
		if probes := f.countProbes(); probes != 2 {
			t.Errorf("five writes have caused %d probes, want one of each other endpoint", probes)
		}
	})
}

func TestCallsStayAwayFromUnfitLeader(t *testing.T) {
	for name, change := range map[string]func(*fakeMember){
		"down":               func(m *fakeMember) { m.isDown = true },
		"silent":             func(m *fakeMember) { m.latency = silent },
		"of another cluster": func(m *fakeMember) { m.cluster = "replaced" },
		"without a role":     func(m *fakeMember) { m.roles = nil },
	} {
		inFakeCluster(t, func(f *fakeCluster) {
			f.change("c", change)
			began := time.Now()
			writes, reads := f.send(aWrite, 100), f.send(aRead, 100)

			if writes["a"] != 100 || reads["c"] != 0 || time.Since(began) != 400*time.Millisecond || f.countProbes() != 2 {
				t.Errorf("%s: writes %v and reads %v have taken %v, with %d probes", name, writes, reads, time.Since(began), f.countProbes())
			}
		})
	}
}

func TestFailedLeaderCostsOneAttemptUntilItReturns(t *testing.T) {
	for name, change := range map[string]func(*fakeMember){
		"down":         func(m *fakeMember) { m.isDown = true },
		"overloaded":   func(m *fakeMember) { m.status = http.StatusServiceUnavailable },
		"rate limited": func(m *fakeMember) { m.status = http.StatusTooManyRequests },
	} {
		inFakeCluster(t, func(f *fakeCluster) {
			f.send(aWrite, 10)
			f.change("c", change)
			if got := f.send(aWrite, 20); !maps.Equal(got, map[string]int{"c": 1, "a": 20}) {
				t.Errorf("%s: the writes went to %v", name, got)
			}

			f.change("c", func(m *fakeMember) { m.isDown, m.status = false, 0 })
			time.Sleep(10 * time.Second)
			f.send(aWrite, 5)
			f.wantAll(aWrite, "c")
		})
	}
}

func TestSearchBehindLoadBalancersIsBounded(t *testing.T) {
	inFakeCluster(t, func(f *fakeCluster) {
		for _, name := range []string{"a", "b", "c"} {
			f.change(name, func(m *fakeMember) {
				m.roles, m.latency = []string{"leader", "follower", "follower"}, 10*time.Millisecond
			})
		}

		// These take a minute.
		got := f.send(aWrite, 6000)
		if got["a"] < 5980 || f.countProbes() > 12 {
			t.Errorf("the writes went to %v, with %d probes", got, f.countProbes())
		}
	})
}

func TestReadsFollowTheFastestMember(t *testing.T) {
	inFakeCluster(t, func(f *fakeCluster) {
		f.wantMost("c")

		f.change("a", func(m *fakeMember) { m.latency = 3 * time.Millisecond })
		f.change("c", func(m *fakeMember) { m.latency = 10 * time.Millisecond })
		f.wantMost("b")
		f.wantAll(aWrite, "c")

		f.change("c", func(m *fakeMember) { m.latency = time.Millisecond })
		f.send(aRead, 2000)
		f.wantMost("c")
	})
}

func TestSlightlyFasterFollowerRelievesOnlyABusyLeader(t *testing.T) {
	inFakeCluster(t, func(f *fakeCluster) {
		f.change("a", func(m *fakeMember) { m.latency = 4 * time.Millisecond })
		f.change("c", func(m *fakeMember) { m.latency = 3 * time.Millisecond })
		f.wantMost("c")

		f.change("c", func(m *fakeMember) { m.isBusy = true })
		f.wantMost("b")
		f.wantAll(aWrite, "c")
	})
}

func TestDistantMemberTakesLittleTime(t *testing.T) {
	inFakeCluster(t, func(f *fakeCluster) {
		f.change("b", func(m *fakeMember) { m.latency = 100 * time.Millisecond })
		began := time.Now()
		f.send(aRead, 10_000)

		if took := time.Since(began); took > 10500*time.Millisecond {
			t.Errorf("reads that take 10 s at the leader have taken %v", took)
		}
	})
}
