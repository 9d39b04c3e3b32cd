//go:build large

package large

import (
	"iter"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A readCost is what one verified read of the tenant has taken.
type readCost struct {
	requests int64
	duration time.Duration
}

// measureReads runs each kind of read over the old and the new events, with a client that has no
// earlier proofs.
func (l *auditLog) measureReads() map[string]readCost {
	var requests atomic.Int64
	proxy := l.startCountingProxy(&requests)
	defer proxy.Close()
	costs := make(map[string]readCost)
	for name, read := range l.eventReads(proxy.URL) {
		c, err := client.New([]string{proxy.URL}, client.Options{Key: l.Secret("shop"), Verifiers: l.verifiers()})
		testkit.NoError(l.t, err)
		requests.Store(0)
		began := time.Now()
		read(c)
		costs[name] = readCost{requests.Load(), time.Since(began).Round(time.Millisecond)}
		c.CloseIdleConnections()
	}
	return costs
}

func (l *auditLog) startCountingProxy(requests *atomic.Int64) *httptest.Server {
	node, err := url.Parse(l.endpoints[0])
	testkit.NoError(l.t, err)
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(node) }, Transport: testkit.ProxyTransport{Next: l.HTTP.Transport}}
	return httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		proxy.ServeHTTP(w, r)
	}))
}

func (l *auditLog) eventReads(endpoint string) map[string]func(*client.Client) {
	events := 2 * eventsPerMonth()
	matchesPerMonth := eventsPerMonth() / actions
	action := []string{actionOf(actions - 1)}
	return map[string]func(*client.Client){
		"search": func(c *client.Client) {
			l.readEntries(c.Query(l.ctx, "actions", client.QueryOptions{Eq: action}), 2*matchesPerMonth)
		},
		"search of a period": func(c *client.Client) {
			recent := &client.Filter{From: l.start.AddDate(0, 1, 0)}
			l.readEntries(c.Query(l.ctx, "actions", client.QueryOptions{Eq: action, Filter: recent}), matchesPerMonth)
		},
		"list": func(c *client.Client) {
			l.readEntries(c.Range(l.ctx, client.RangeOptions{Prefix: eventPrefix, Reverse: true}), events)
		},
		"list of keys": func(c *client.Client) {
			l.readEntries(c.Range(l.ctx, client.RangeOptions{Prefix: eventPrefix, KeysOnly: true}), events)
		},
		"watch": func(c *client.Client) {
			l.readEntries(c.Watch(l.ctx, client.WatchOptions{Prefix: eventPrefix, From: new(uint64(0))}), events)
		},
		"evidence": func(c *client.Client) {
			_, err := c.MakeEvidence(l.ctx, client.EvidenceOptions{Query: &client.IndexQuery{Index: "actions", Eq: action}})
			testkit.NoError(l.t, err)
		},
		"export": func(*client.Client) {
			export := l.command("shop", "export", eventPrefix, "--verifier-key", "ledger.key", "--endpoint", endpoint)
			export.Env = append(export.Env, "SCRIBE_CA_FILE=") // The proxy has no TLS.
			export.Stderr = l.t.Output()
			testkit.NoError(l.t, export.Run())
		},
	}
}

// readEntries reads the first count entries of a list, which must have that many.
func (l *auditLog) readEntries(list iter.Seq2[*client.Entry, error], count int) {
	for _, err := range list {
		testkit.NoError(l.t, err)
		count--
		if count == 0 {
			return
		}
	}
	l.t.Fatalf("a list lacks %d entries", count)
}

// compareReads checks that no read takes more than twice the requests that it took before the expiry.
func (l *auditLog) compareReads(before, after map[string]readCost) {
	for _, name := range slices.Sorted(maps.Keys(before)) {
		was, is := before[name], after[name]
		l.t.Logf("%-18s %d requests in %v before the expiry, and %d in %v after it", name, was.requests, was.duration, is.requests, is.duration)
		if was.requests == 0 || is.requests > 2*was.requests {
			l.t.Errorf("%s: got %d requests, want at most twice %d", name, is.requests, was.requests)
		}
	}
}
