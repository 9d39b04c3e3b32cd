package httpapi

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scribe-ledger/scribe/internal/server/httpserver"
	"github.com/scribe-ledger/scribe/internal/server/httpserver/servertest"
)

const site, elsewhere = "Origin: https://app.example.com", "Origin: https://elsewhere.example.com"

// TestOrigins checks which origins can read responses, and whether browser credentials are allowed.
func TestOrigins(t *testing.T) {
	m := newModel()
	m.put("k", "v")
	for _, c := range []struct {
		allowed       []string
		from          string
		origin, creds string
		vary          string // whether the response varies by Origin
	}{
		{nil, site, "", "", ""},
		{[]string{"https://app.example.com"}, site, "https://app.example.com", "true", "Origin"},
		{[]string{"https://app.example.com"}, elsewhere, "", "", "Origin"},
		{[]string{"https://app.example.com"}, "X-None: ", "", "", "Origin"},
		{[]string{"*"}, elsewhere, "*", "", ""},
		{[]string{"*"}, "X-None: ", "*", "", ""}, // a cache may give this response to a page
		{[]string{"*", "https://app.example.com"}, site, "https://app.example.com", "true", "Origin"},
		{[]string{"*", "https://app.example.com"}, elsewhere, "*", "", "Origin"},
		{[]string{"https://app.example.com"}, "Origin: https://app.example.com.evil", "", "", "Origin"},
	} {
		api := New(Options{Backend: serving(m), Origins: c.allowed})
		for _, request := range []string{"GET /v1/kv/k", "GET /v1/kv/none", "GET /metrics/prometheus", "OPTIONS /v1/kv/k"} {
			p := doRequest(api, request, "", c.from, "Access-Control-Request-Method: PUT", "Access-Control-Request-Headers: if-match,authorization")
			p.wantHeaders(t, "Access-Control-Allow-Origin", c.origin, "Access-Control-Allow-Credentials", c.creds)
			switch {
			case request != "OPTIONS /v1/kv/k":
				if got := slices.Contains(p.header["Vary"], "Origin"); got != (c.vary != "") {
					t.Errorf("%v, %s: Vary is %q", c.allowed, request, p.header["Vary"])
				}
				if exposed := p.header.Get("Access-Control-Expose-Headers") != ""; exposed != (c.origin != "") {
					t.Errorf("%v from %s: exposed headers %v", c.allowed, c.from, exposed)
				}
			case c.origin != "" && c.from != "X-None: ":
				p.wantStatus(t, 204).wantHeaders(t, "Access-Control-Allow-Methods", "GET, HEAD, PUT, POST, PATCH, DELETE",
					"Access-Control-Allow-Headers", "if-match,authorization", "Vary", "Origin, Access-Control-Request-Headers")
			default:
				p.wantHeaders(t, "Access-Control-Allow-Methods", "")
			}
		}
	}
}

// TestCrossOriginWrites checks that a page can write only if its origin is listed, or if all
// origins are allowed and the page supplies its own access key.
func TestCrossOriginWrites(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	basic := "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("writer:"+ring["writer"]))
	for _, c := range []struct {
		allowed []string
		headers []string
		status  int
	}{
		{nil, []string{basic}, 201},
		{nil, []string{basic, "Sec-Fetch-Site: same-origin", "Origin: https://behind.a.proxy"}, 201},
		{nil, []string{basic, "Sec-Fetch-Site: none"}, 201},
		{nil, []string{basic, "Sec-Fetch-Site: cross-site", elsewhere}, 403},
		{nil, []string{basic, elsewhere}, 403},
		{nil, []string{basic, "Origin: http://example.com"}, 201}, // same as the request's Host
		{[]string{"https://app.example.com"}, []string{basic, "Sec-Fetch-Site: cross-site", site}, 201},
		{[]string{"https://app.example.com"}, []string{basic, "Sec-Fetch-Site: cross-site", elsewhere}, 403},
		{[]string{"*"}, []string{basic, "Sec-Fetch-Site: cross-site", elsewhere}, 403},
		{[]string{"*"}, []string{bearer(ring["writer"]), "Sec-Fetch-Site: cross-site", elsewhere}, 201},
	} {
		api := New(Options{Backend: serving(m), Origins: c.allowed})
		if p := doRequest(api, "PUT /v1/kv/k", "v", c.headers...); p.status != c.status {
			t.Errorf("%v, sites %v: %d, want %d", c.headers[1:], c.allowed, p.status, c.status)
		}
	}
	r := httptest.NewRequest("PUT", "/", nil)
	r.Header.Set("Sec-Fetch-Site", "cross-site")
	r.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{{}}}
	if newCORSPolicy([]string{"*"}).checkOrigin(r) == nil {
		t.Error("a page of any origin can use the browser's certificate")
	}
}

func TestHostPolicy(t *testing.T) {
	p := NewHostPolicy([]string{"Ledger.Example:8001", "*.test", "", ":8001"}, func(name string) bool { return name == "cert.example" })
	for want, hosts := range map[bool][]string{
		true: {"", "localhost", "LocalHost.:8001", "localhost:", "a.b.localhost:1", "127.0.0.1", "127.0.0.2:80", "10.0.0.1:8080", "[::1]", "[::1]:8001",
			"[::ffff:127.0.0.1]:1", "ledger.example", "LEDGER.example.:443", "a.b.test", "Cert.Example.:1"},
		false: {"page.example", "page.example:8001", "x", "localhost.page.example", "notlocalhost", "127.0.0.1.page.example", "localhost..",
			"localhost:page.example", "127.0.0.1:80.page.example", "[localhost", "a.ledger.example", "test", "attest", ":8001", ".", "localhost1"},
	} {
		for _, host := range hosts {
			if p.Allows(host) != want {
				t.Errorf("Allows(%q) = %v", host, !want)
			}
		}
	}
	if !NewHostPolicy([]string{"*"}, nil).Allows("page.example") {
		t.Error("* does not allow every name")
	}
	if n := testing.AllocsPerRun(10, func() { p.Allows("10.0.0.1:8001"); p.Allows("localhost:8001") }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

// TestForeignHost checks that an unprotected ledger rejects a foreign name on every kind of route,
// however the name is sent, and that a protected ledger accepts it.
func TestForeignHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel()
		pipes := servertest.Serve(t, New(Options{Backend: serving(m), Hosts: NewHostPolicy(nil, nil)}).Port(httpserver.Options{}))
		send := func(line, host string, fields ...string) string {
			return pipes.Exchange(fmt.Appendf(nil, "%s HTTP/1.1\r\nHost: %s\r\n%s\r\n\r\n", line, host,
				strings.Join(append(fields, "Connection: close"), "\r\n")), 1500)
		}
		for _, line := range []string{"GET /v1/kv/a", "PUT /a", "POST /v1/admin/keys", "GET /v1/watch", "GET /health", "GET /readyz", "GET /no/route"} {
			for _, got := range []string{send(line, "page.example:8001"), send(strings.Replace(line, " ", " http://page.example", 1), "localhost")} {
				if !strings.HasPrefix(got, "HTTP/1.1 403") || !strings.Contains(got, "access.allowed_hosts") || m.NextSeq() != 0 {
					t.Errorf("%s: %s", line, got)
				}
			}
		}
		client := newHTTP2Client(t, pipes)
		for url, want := range map[string]int{"http://page.example/health": 403, "http://localhost/health": 200} {
			resp, err := client.Get(url)
			if err != nil || resp.StatusCode != want {
				t.Fatalf("%s over HTTP/2: %v, %v", url, resp, err)
			}
			resp.Body.Close()
		}
		if got := pipes.Exchange([]byte("GET /readyz HTTP/1.0\r\n\r\n"), 1500); !strings.HasPrefix(got, "HTTP/1.0 200") {
			t.Errorf("a health check without Host gets %s", got)
		}
		ring := protectModel(t, m)
		for want, got := range map[string]string{"200": send("GET /readyz", "page.example"), "401": send("PUT /a", "page.example"),
			"201": send("PUT /a", "page.example", bearer(ring["writer"]))} {
			if !strings.HasPrefix(got, "HTTP/1.1 "+want) {
				t.Errorf("protected: got %s, want %s", got, want)
			}
		}
	})
}

// TestCrossSiteRequestsToOpenLedger checks the requests that a page can send without a preflight.
func TestCrossSiteRequestsToOpenLedger(t *testing.T) {
	m := newModel()
	m.put("k", "v")
	api := New(Options{Backend: serving(m), Hosts: NewHostPolicy([]string{"example.com"}, nil), Origins: []string{"https://app.example.com"}})
	const crossSite, noCORS = "Sec-Fetch-Site: cross-site", "Sec-Fetch-Mode: no-cors"
	for _, request := range []string{"POST /v1/admin/keys", "POST /v1/batch", "POST /v1/stream", "POST /v1/admin/seal", "POST /cluster/leave"} {
		for _, from := range []string{elsewhere, "Origin: null", "Origin: http://example.com:3000", crossSite, "Sec-Fetch-Site: same-site"} {
			doRequest(api, request, `{"name":"page","role":"admin"}`, from, "Content-Type: text/plain").wantStatus(t, http.StatusForbidden)
		}
	}
	for want, cases := range map[int][][]string{
		403: {{crossSite, noCORS}, {crossSite, noCORS, "Referer: https://elsewhere.example.com/"}, {"Sec-Fetch-Site: same-site", noCORS}},
		200: {{crossSite, noCORS, "Referer: https://app.example.com/"}, {"Sec-Fetch-Site: same-origin", noCORS}, {crossSite, "Sec-Fetch-Mode: navigate"}},
	} {
		for _, headers := range cases {
			doRequest(api, "GET /v1/kv/k", "", headers...).wantStatus(t, want)
		}
	}
}
