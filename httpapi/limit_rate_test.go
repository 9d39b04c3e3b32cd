package httpapi

import (
	"net/http/httptest"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

// forwardedFor returns the header of a request that reached the test's proxy from address.
func forwardedFor(address string) string { return "X-Forwarded-For: 6.6.6.6, " + address }

// behindProxy returns an API that trusts httptest's default remote address as a proxy.
func behindProxy(m *model, change func(*Options)) *API {
	opt := Options{Backend: serving(m), TrustedProxies: []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")}}
	change(&opt)
	return New(opt)
}

// TestRequestRates checks that a caller over its limit gets 429 and is admitted again after
// Retry-After, while other callers are still served.
func TestRequestRates(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	api := behindProxy(m, func(o *Options) {
		o.CallerRates.RequestsPerSecond = 2
		o.AddressRates.RequestsPerSecond = 5
	})
	statuses := func(n int, path string, headers ...string) (all []int) {
		for range n {
			all = append(all, doRequest(api, "GET "+path, "", headers...).status)
		}
		return all
	}
	for i, c := range []struct {
		path, from, key string
		want            []int
	}{
		{"/v1/range", "10.0.0.1", "reader", []int{200, 200, 429}}, // the access key is limited at any address
		{"/v1/range", "10.0.0.2", "reader", []int{429}},
		// the address is limited for any access key
		{"/v1/range", "10.0.0.1", "writer", []int{200, 200, 429}},
		{"/v1/range", "10.0.0.1", "admin", []int{429}},
		{"/v1/range", "10.0.0.3", "admin", []int{200}},
		{"/v1/range", "10.0.0.4", "", []int{401, 401, 429}},
		{"/livez", "10.0.0.1", "", []int{200, 200, 200, 200, 200, 200}},
		{"/readyz", "10.0.0.1", "", []int{200, 200, 200, 200, 200, 200}},
	} {
		headers := []string{forwardedFor(c.from)}
		if c.key != "" {
			headers = append(headers, bearer(ring[c.key]))
		}
		if got := statuses(len(c.want), c.path, headers...); !slices.Equal(got, c.want) {
			t.Errorf("step %d: %v, want %v", i, got, c.want)
		}
	}
	rejected := doRequest(api, "GET /v1/range", "", forwardedFor("10.0.0.2"), bearer(ring["reader"]))
	rejected.wantProblem(t, 429, "rate_limited")
	wait, err := strconv.Atoi(rejected.header.Get("Retry-After"))
	if err != nil || wait < 1 {
		t.Fatalf("Retry-After %q", rejected.header.Get("Retry-After"))
	}
	time.Sleep(time.Duration(wait) * time.Second) // the test checks that this is long enough
	doRequest(api, "GET /v1/range", "", forwardedFor("10.0.0.2"), bearer(ring["reader"])).wantStatus(t, 200)
}

// TestByteRates checks that request and response bodies are both charged, and that a caller with no
// debt can send a request of any size.
func TestByteRates(t *testing.T) {
	m := newModel()
	api := behindProxy(m, func(o *Options) { o.CallerRates.BytesPerSecond = 1000 })
	value := strings.Repeat("v", 5000)
	doRequest(api, "PUT /v1/kv/k", value, forwardedFor("10.0.0.1")).wantStatus(t, 201)
	p := doRequest(api, "GET /v1/kv/k", "", forwardedFor("10.0.0.1"))
	p.wantProblem(t, 429, "rate_limited")
	if wait := p.header.Get("Retry-After"); wait != "4" && wait != "5" {
		t.Errorf("Retry-After is %s after 5000 bytes, at 1000 per second with a burst of 1000", wait)
	}
	doRequest(api, "GET /v1/kv/k", "", forwardedFor("10.0.0.2")).wantStatus(t, 200)
	doRequest(api, "GET /v1/kv/k", "", forwardedFor("10.0.0.2")).wantStatus(t, 429)
}

// TestOpenRequests checks that a completed, rejected or aborted request no longer counts as open.
func TestOpenRequests(t *testing.T) {
	m := newModel()
	api := behindProxy(m, func(o *Options) { o.CallerRates.OpenRequests, o.AddressRates.OpenRequests = 1, 2 })
	for _, request := range []string{"GET /v1/range", "GET /v1/kv/none", "PUT /v1/kv/", "GET /v1/nothing", "GET /v1/range"} {
		if p := doRequest(api, request, "", forwardedFor("10.0.0.1")); p.status == 429 {
			t.Fatalf("%s: rejected although no request is open", request)
		}
	}
	who := api.callers.At(netip.MustParseAddr("10.0.0.1"))
	api.callers.caller.open.Enter(who)
	doRequest(api, "GET /v1/range", "", forwardedFor("10.0.0.1")).wantProblem(t, 429, "rate_limited")
	doRequest(api, "GET /v1/range", "", forwardedFor("10.0.0.1")).wantProblem(t, 429, "rate_limited")
	doRequest(api, "GET /v1/range", "", forwardedFor("10.0.0.2")).wantStatus(t, 200)
	api.callers.caller.open.Leave(who)
	doRequest(api, "GET /v1/range", "", forwardedFor("10.0.0.1")).wantStatus(t, 200)
}

// TestInvalidKeyFlood checks that a flood of invalid access keys gets 429 at its source address,
// and that a valid key is still served from any address.
func TestInvalidKeyFlood(t *testing.T) {
	synctest.Test(t, testInvalidKeyFlood) // no time passes, so the limit does not recover
}

func testInvalidKeyFlood(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	registry := prometheus.NewRegistry()
	api := behindProxy(m, func(o *Options) { o.Registerer = registry })
	wrong := bearer("scribe_" + strings.Repeat("a", 52))
	count := map[int]int{}
	for range 2000 {
		count[doRequest(api, "GET /v1/range", "", forwardedFor("10.0.0.1"), wrong).status]++
	}
	if count[401] < 500 || count[429] < 500 || count[401]+count[429] != 2000 {
		t.Errorf("responses by status: %v", count)
	}
	doRequest(api, "GET /v1/range", "", forwardedFor("10.0.0.1"), wrong).wantProblem(t, 429, "rate_limited")
	doRequest(api, "GET /v1/range", "", forwardedFor("10.0.0.1"), bearer(ring["reader"])).wantStatus(t, 200)
	doRequest(api, "GET /v1/range", "", forwardedFor("10.0.0.1")).wantStatus(t, 401)
	doRequest(api, "GET /v1/range", "", forwardedFor("10.0.0.2"), wrong).wantStatus(t, 401)
	want := `# HELP scribe_http_rate_limited_total Requests rejected with 429, by scope (address or caller) and limit (requests, bytes, open or wrong_keys).
# TYPE scribe_http_rate_limited_total counter
scribe_http_rate_limited_total{by="address",limit="wrong_keys"} ` + strconv.Itoa(count[429]+1) + "\n"
	if err := testutil.GatherAndCompare(registry, strings.NewReader(want), "scribe_http_rate_limited_total"); err != nil {
		t.Error(err)
	}
}

// TestAudit checks that rejected and administrative requests are audited with their principal,
// address and outcome. Other requests, and free text from clients, are not.
func TestAudit(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	var events []AuditEvent
	api := behindProxy(m, func(o *Options) { o.Audit = func(e AuditEvent) { events = append(events, e) } })
	for _, c := range []struct {
		request, body, key string
		want               AuditEvent // without the fields that all cases share
	}{
		{"GET /v1/kv/secret-key", "", "", AuditEvent{Event: "refused", Route: "/v1/kv/*key", Status: 401, Outcome: "unauthenticated"}},
		{"PUT /secret-key", "secret-value", "reader", AuditEvent{Event: "refused", Principal: "reader", Route: "/v1/kv/*key", Status: 403, Outcome: "forbidden"}},
		{"PUT /v1/kv/other", "secret-value", "writer-own", AuditEvent{Event: "refused", Principal: "writer-own", Route: "/v1/kv/*key", Status: 403, Outcome: "forbidden"}},
		{"POST /cluster/leave", `{"node_id":4}`, "operator", AuditEvent{Event: "member", Principal: "operator", Route: "/cluster/leave", About: "node 4", Status: 200, Outcome: "ok"}},
		{"POST /cluster/leave", `{}`, "operator", AuditEvent{Event: "member", Principal: "operator", Route: "/cluster/leave", Status: 400, Outcome: "bad_request"}},
		{"DELETE /v1/admin/keys/reader-own", "", "admin", AuditEvent{Event: "key", Principal: "admin", Route: "/v1/admin/keys/:name", About: "reader-own", Status: 200, Outcome: "ok"}},
		{"DELETE /v1/admin/keys/" + ring["reader"], "", "admin", AuditEvent{Event: "key", Principal: "admin", Route: "/v1/admin/keys/:name", About: "scribe_…", Status: 404, Outcome: "access_key_not_found"}},
		{"GET /v1/admin/keys", "", "admin", AuditEvent{Event: "key", Principal: "admin", Route: "/v1/admin/keys", Status: 200, Outcome: "ok"}},
		{"POST /v1/admin/seal", "", "operator", AuditEvent{Event: "admin", Principal: "operator", Route: "/v1/admin/seal", Status: 200, Outcome: "ok"}},
		{"GET /v1/kv/none", "", "reader", AuditEvent{}},
		{"PUT /v1/kv/k", "secret-value", "writer", AuditEvent{}},
		{"GET /cluster/status", "", "operator", AuditEvent{}},
		{"GET /metrics", "", "operator", AuditEvent{}},
		{"GET /health", "", "", AuditEvent{}},
	} {
		events = nil
		headers := []string{forwardedFor("10.0.0.1"), "X-Request-Id: mine"}
		if c.key != "" {
			headers = append(headers, bearer(ring[c.key]))
		}
		doRequest(api, c.request, c.body, headers...)
		if c.want == (AuditEvent{}) {
			if len(events) > 0 {
				t.Errorf("%s: audited %+v", c.request, events)
			}
			continue
		}
		c.want.Address, c.want.RequestID = netip.MustParseAddr("10.0.0.1"), "mine"
		c.want.Method, _, _ = strings.Cut(c.request, " ")
		if len(events) == 1 && time.Since(events[0].Time) < time.Minute {
			c.want.Time = events[0].Time
		}
		if !slices.Equal(events, []AuditEvent{c.want}) {
			t.Errorf("%s: audited %+v, want %+v", c.request, events, c.want)
		}
	}
}

// BenchmarkWrongKey measures one invalid access key in a flood, excluding the connection.
func BenchmarkWrongKey(b *testing.B) {
	m := newModel()
	protectModel(b, m)
	api := New(Options{Backend: serving(m)})
	r := httptest.NewRequest("GET", "/v1/kv/k", nil)
	r.Header.Set("Authorization", "Bearer scribe_"+strings.Repeat("a", 52))
	b.ReportAllocs()
	for range b.N {
		api.ServeHTTP(httptest.NewRecorder(), r)
	}
}
