package httpapi

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scribe-ledger/scribe/internal/server/httpserver"
	"github.com/scribe-ledger/scribe/internal/server/httpserver/servertest"
)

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
		pipes := servertest.Serve(t, New(Options{Backend: Always(m), Hosts: NewHostPolicy(nil, nil)}).Port(httpserver.Options{}))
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
	api := New(Options{Backend: Always(m), Hosts: NewHostPolicy([]string{"example.com"}, nil), Origins: []string{"https://app.example.com"}})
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
