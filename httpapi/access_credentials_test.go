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

func basicAuth(text string) string {
	return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(text))
}

// TestAuthorizationFormats checks that each form that users type either works or gets an error that
// explains the cause and does not echo the secret.
func TestAuthorizationFormats(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	key := ring["reader"]
	api := New(Options{Backend: serving(m)})
	for _, header := range []string{
		bearer(key), "Authorization: bearer " + key, "Authorization: BEARER \t " + key + "  ", "Authorization: Bearer: " + key,
		bearer(strings.ToUpper(key)), "Authorization: " + key,
		basicAuth("reader:" + key), basicAuth("READER: " + key + "\n"), basicAuth(key + ":"), basicAuth(":" + key), basicAuth(key), basicAuth(key + ":reader"),
		"Authorization: basic   " + strings.TrimRight(base64.StdEncoding.EncodeToString([]byte("reader:"+key)), "="),
	} {
		if p := doRequest(api, "GET /v1/range", "", header); p.status != 200 {
			t.Errorf("%s: %d %s", header, p.status, p.body)
		}
	}
	for header, why := range map[string]string{
		"":                        "requires an access key",
		"Authorization: ":         "contains no access key",
		"Authorization: Bearer":   "contains no access key",
		"Authorization: Bearer  ": "contains no access key",
		"Authorization: Basic":    "contains no access key",
		bearer(key[:40]):          "52 letters and digits",
		bearer(key + "a"):         "52 letters and digits",
		bearer("$KEY"):            "invalid access key: expected",
		bearer("scribe_" + strings.Repeat("b", 52)): "unknown access key",
		"Authorization: Digest " + key:              "Bearer KEY, or Basic",
		"Authorization: Basic reader:" + key:        "base64",
		basicAuth("writer:" + key):                  "does not match the name",
		basicAuth("reader:"):                        "invalid access key: expected",
		basicAuth(key + ":writer"):                  "does not match the name",
	} {
		p := doRequest(api, "GET /v1/range", "", header)
		if detail, _ := p.wantProblem(t, 401, codeUnauthenticated)["detail"].(string); !strings.Contains(detail, why) {
			t.Errorf("%s: %s", header, detail)
		}
		if got := p.header["Www-Authenticate"]; len(got) != 2 || !strings.HasPrefix(got[0], "Basic ") || !strings.HasPrefix(got[1], "Bearer ") {
			t.Errorf("%s: challenges %q", header, got)
		}
		if strings.Contains(p.body, key[7:40]) {
			t.Errorf("%s: the response echoes the secret: %s", header, p.body)
		}
	}
	doRequest(api, "GET /v1/range", "", bearer(key), bearer(key)).wantProblem(t, 401, codeUnauthenticated)
	// No other header can identify the caller.
	for _, header := range []string{"X-Forwarded-User: admin", "X-Remote-User: admin", "X-Scribe-Principal: admin", "Remote-User: admin",
		"Proxy-Authorization: Bearer " + ring["admin"], "Cookie: authorization=" + ring["admin"], "X-Api-Key: " + ring["admin"]} {
		doRequest(api, "GET /v1/range", "", header).wantProblem(t, 401, codeUnauthenticated)
		doRequest(api, "PUT /v1/kv/a", "v", header, bearer(ring["writer"])).wantStatus(t, 201)
		if e := m.log[len(m.log)-1]; e.Principal != "writer" {
			t.Errorf("with %s the entry is %q's", header, e.Principal)
		}
	}
}

// TestCertificates checks that a verified certificate authenticates as the access key with its
// name, if that key allows it, and that an Authorization header takes precedence.
func TestCertificates(t *testing.T) {
	m := newModel()
	ring := protectModel(t, m)
	random := rand.NewChaCha8([32]byte{9})
	ring.addKey(t, m, random, access.Key{Name: "machine", Role: access.Reader, Certificate: true})
	ring.addKey(t, m, random, access.Key{Name: "brief", Role: access.Reader, Certificate: true, Expires: time.Now().Add(time.Hour)})
	api := New(Options{Backend: serving(m)})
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

func TestWhoami(t *testing.T) {
	m := newModel()
	api := New(Options{Backend: serving(m)})
	check := func(want string, headers ...string) {
		t.Helper()
		if got := doRequest(api, "GET /v1/whoami", "", headers...).wantStatus(t, 200).body; got != want+"\n" {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	check(`{"protected":false,"permissions":["inspect","inspect_neighbors","inspect_all","read_stored","read","write","observe","operate","add_members","back_up","administer","provision","expire"]}`)
	ring := protectModel(t, m)
	check(`{"protected":true,"permissions":[]}`)
	check(`{"protected":true,"name":"maintainer","role":"maintainer","permissions":["observe","operate"],"reserved_prefix":"scribe/audit/"}`, bearer(ring["maintainer"]))
	check(`{"protected":true,"name":"writer-own","role":"writer","prefixes":["own/"],"permissions":["inspect","read_stored","read","write"],"reserved_prefix":"scribe/audit/"}`,
		bearer(ring["writer-own"]))
	check(`{"protected":true,"name":"confirmer","role":"confirmer","permissions":["inspect","inspect_neighbors","inspect_all","read_stored"],"reserved_prefix":"scribe/audit/"}`,
		bearer(ring["confirmer"]))
	check(`{"protected":true,"name":"backup","role":"backup","permissions":["back_up"],"reserved_prefix":"scribe/audit/"}`, bearer(ring["backup"]))
	doRequest(api, "GET /v1/whoami", "", bearer("scribe_"+strings.Repeat("a", 52))).wantProblem(t, 401, codeUnauthenticated)
}
