package httpapi

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"math/rand/v2"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

func basic(text string) string {
	return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(text))
}

// TestWaysToShowAKey: what people type works, or is answered with its cause, and never with the secret.
func TestWaysToShowAKey(t *testing.T) {
	m := newModel()
	ring := protect(t, m)
	key := ring["reader"]
	api := New(Options{Backend: Always(m)})
	for _, header := range []string{
		bearer(key), "Authorization: bearer " + key, "Authorization: BEARER \t " + key + "  ", "Authorization: Bearer: " + key,
		bearer(strings.ToUpper(key)), "Authorization: " + key,
		basic("reader:" + key), basic("READER: " + key + "\n"), basic(key + ":"), basic(":" + key), basic(key), basic(key + ":reader"),
		"Authorization: basic   " + strings.TrimRight(base64.StdEncoding.EncodeToString([]byte("reader:"+key)), "="),
	} {
		if p := ask(api, "GET /v1/range", "", header); p.status != 200 {
			t.Errorf("%s: %d %s", header, p.status, p.body)
		}
	}
	for header, why := range map[string]string{
		"":                        "takes a key with every request",
		"Authorization: ":         "no key in it",
		"Authorization: Bearer":   "no key in it",
		"Authorization: Bearer  ": "no key in it",
		"Authorization: Basic":    "no key in it",
		bearer(key[:40]):          "52 letters and digits",
		bearer(key + "a"):         "52 letters and digits",
		bearer("$KEY"):            "begins with scribe_",
		bearer("scribe_" + strings.Repeat("b", 52)): "no such key",
		"Authorization: Digest " + key:              "Bearer KEY, or Basic",
		"Authorization: Basic reader:" + key:        "base64",
		basic("writer:" + key):                      "another name",
		basic("reader:"):                            "begins with scribe_",
		basic(key + ":writer"):                      "another name",
	} {
		p := ask(api, "GET /v1/range", "", header)
		if detail, _ := p.problem(t, 401, codeUnauthenticated)["detail"].(string); !strings.Contains(detail, why) {
			t.Errorf("%s: %s", header, detail)
		}
		if got := p.header["Www-Authenticate"]; len(got) != 2 || !strings.HasPrefix(got[0], "Basic ") || !strings.HasPrefix(got[1], "Bearer ") {
			t.Errorf("%s: challenges %q", header, got)
		}
		if strings.Contains(p.body, key[7:40]) {
			t.Errorf("%s: the answer repeats the secret: %s", header, p.body)
		}
	}
	ask(api, "GET /v1/range", "", bearer(key), bearer(key)).problem(t, 401, codeUnauthenticated)
	// Nothing but a key says who asks.
	for _, header := range []string{"X-Forwarded-User: admin", "X-Remote-User: admin", "X-Scribe-Principal: admin", "Remote-User: admin",
		"Proxy-Authorization: Bearer " + ring["admin"], "Cookie: authorization=" + ring["admin"], "X-Api-Key: " + ring["admin"]} {
		ask(api, "GET /v1/range", "", header).problem(t, 401, codeUnauthenticated)
		ask(api, "PUT /v1/kv/a", "v", header, bearer(ring["writer"])).wants(t, 201)
		if e := m.log[len(m.log)-1]; e.Principal != "writer" {
			t.Errorf("with %s the entry is %q's", header, e.Principal)
		}
	}
}

// TestCertificates: a verified certificate stands for the key of its name, if that key says so, and a key that is shown beside it wins.
func TestCertificates(t *testing.T) {
	m := newModel()
	ring := protect(t, m)
	random := rand.NewChaCha8([32]byte{9})
	ring.add(t, m, random, access.Key{Name: "machine", Role: access.Reader, Certificate: true})
	ring.add(t, m, random, access.Key{Name: "brief", Role: access.Reader, Certificate: true, Expires: time.Now().Add(time.Hour)})
	api := New(Options{Backend: Always(m)})
	try := func(name string, verified bool, header string) int {
		r := httptest.NewRequest("GET", "/v1/range", nil)
		cert := &x509.Certificate{Subject: pkix.Name{CommonName: name}}
		r.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{cert}}
		if verified {
			r.TLS.VerifiedChains = [][]*x509.Certificate{{cert}}
		}
		if header != "" {
			r.Header.Set("Authorization", header)
		}
		w := httptest.NewRecorder()
		api.ServeHTTP(w, r)
		return w.Code
	}
	for _, c := range []struct {
		name     string
		verified bool
		header   string
		want     int
	}{
		{"machine", true, "", 200}, {"brief", true, "", 200}, {"machine", false, "", 401}, {"reader", true, "", 401}, {"", true, "", 401},
		{"machine", true, "Bearer " + ring["operator"], 403}, {"machine", true, "Bearer wrong", 401},
	} {
		if got := try(c.name, c.verified, c.header); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}
