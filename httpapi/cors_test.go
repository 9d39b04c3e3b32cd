package httpapi

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"net/http/httptest"
	"slices"
	"testing"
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
		api := New(Options{Backend: Always(m), Origins: c.allowed})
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
				p.wantStatus(t, 204).wantHeaders(t, "Access-Control-Allow-Methods", "GET, HEAD, PUT, POST, DELETE",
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
		api := New(Options{Backend: Always(m), Origins: c.allowed})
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
