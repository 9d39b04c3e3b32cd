//go:build sdk

package sdk

import (
	"bytes"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A gatewayPage is what a gateway sends with status 200 in place of the ledger's response.
type gatewayPage struct{ contentType, body string }

var gatewayPages = []gatewayPage{
	{"text/html", "<!doctype html><title>Sign in</title>"},
	{"application/json", `{"status":"maintenance","code":503,"message":"try again later"}`},
	{"application/json", "{}"},
	{"text/plain", "We will be back soon.\n\n— The team\n"},
	{"application/octet-stream", "Please sign in"},
	{"image/png", "\x89PNG\r\n\x1a\n\x00\x00\x00\rIHDR"},
	{"", ""},
}

func (p gatewayPage) response() *http.Response {
	header := http.Header{"Content-Type": {p.contentType}, "X-Request-Id": {"gateway"}}
	return &http.Response{StatusCode: http.StatusOK, Header: header, Body: io.NopCloser(strings.NewReader(p.body))}
}

// startTenantLedger returns a protected ledger with an index, and with a few documents under doc/t/.
func startTenantLedger(t *testing.T) (*e2e.Process, *e2e.Keyring) {
	node := e2e.Start(t, e2e.Options{})
	keys := e2e.Protect(t, node)
	keys.MustRun("index", "add", "by-kind", "--prefix", "doc/t/", "--field", "kind")
	for _, key := range []string{"doc/t/a", "doc/t/a", "doc/t/b"} {
		node.Put(key, `{"kind":"x"}`, "Content-Type", "application/json")
	}
	keys.Add("tenant", "--role", "writer", "--prefix", "doc/t/", "--prefix", "sum/")
	return node, keys
}

// sdkGatewayPages replaces the responses to each call with a page, from each of its requests on.
func sdkGatewayPages(t *testing.T) {
	node, keys := startTenantLedger(t)
	verifier := []string{node.VerifierKey()}
	admin := sdkRequest{"attempts": 1, "access_key": keys.Secret("alice")}
	verifying := admin.with("verify", verifier)
	tenant := verifying.with("access_key", keys.Secret("tenant"))
	newDriverGroup(t).run("pages", func(t *testing.T, d *driver) {
		calls := []sdkRequest{
			putRequest("sum/put", "1"), keyRequest("delete", "sum/deleted/"+d.name), batchRequest(putRequest("sum/put", "2")),
			provenAdd("sum/"+d.name, "1"), prefixRequest("bulk", "sum/bulk/").with("count", 2),
			prefixRequest("evidence", "doc/t/").with("path", filepath.Join(t.TempDir(), "evidence.html")),
		}
		for _, r := range tenantReads {
			calls = append(calls, r)
		}
		s := pageSession{driver: d, g: startGateway(t, node), node: node}
		for _, r := range calls {
			if r["prove"] == nil {
				s.checkCall(admin, r)
			}
			s.checkCall(verifying, r)
			if r["op"] != "evidence" { // A file about a range needs an access key without prefixes.
				s.checkCall(tenant, r)
			}
		}
	})
}

// A pageSession is a client of a gateway that sends each of gatewayPages in turn.
type pageSession struct {
	*driver
	g     *gateway
	node  *e2e.Process
	turns int
}

func (s *pageSession) checkCall(options, r sdkRequest) {
	for forwarded := 0; ; forwarded++ {
		page := gatewayPages[s.turns%len(gatewayPages)]
		s.turns++
		if r["op"] == "delete" {
			s.node.Put(r.text("key"), "1")
		}
		var requests int
		var replaced []string
		s.g.use(&e2e.Meddler{Answer: func(req *http.Request) *http.Response {
			// The gateway could not read the rest of a stream once it has begun to respond.
			body, _ := io.ReadAll(req.Body) // A truncated body fails the call.
			req.Body = io.NopCloser(bytes.NewReader(body))
			if len(body) == 0 {
				req.Body = http.NoBody
			}
			requests++
			if requests <= forwarded {
				return nil
			}
			replaced = append(replaced, req.URL.Path)
			return page.response()
		}})
		s.open(options, s.g.url)
		a := s.call(r)
		s.g.use(http.DefaultTransport)
		if len(replaced) == 0 {
			if a.Kind != "" {
				s.t.Errorf("%v without a page: %v", r, a)
			}
			return
		}
		// A file is valid without the key changes, so a client does not insist on them.
		isOptional := r["op"] == "evidence" && replaced[0] == "/checkpoint/key/changes" && a.Kind == ""
		isReported := a.Kind != "verification" && strings.Contains(a.Message, "not a ledger's response")
		if !isOptional && !isReported {
			s.t.Errorf("%v with %q for %q: got %v, want an ordinary failure", r, page, replaced, a)
		}
	}
}

// sdkGatewayKey checks the remedy for a client whose access key with prefixes is added by a gateway.
func sdkGatewayKey(t *testing.T) {
	node, keys := startTenantLedger(t)
	g, secret := startGateway(t, node), keys.Secret("tenant")
	g.use(&e2e.Meddler{Answer: func(r *http.Request) *http.Response {
		r.Header.Set("Authorization", "Bearer "+secret)
		return nil
	}})
	options := map[string]string{"go": "Options.SignedAnswers", "python": "signed_answers", "python-async": "signed_answers", "typescript": "signedAnswers"}
	verifier := []string{node.VerifierKey()}
	newDriverGroup(t).run("reads", func(t *testing.T, d *driver) {
		d.open(sdkRequest{"verify": verifier, "attempts": 1}, g.url)
		calls := []sdkRequest{provenAdd("sum/"+d.name, "1"), transferRequest("sum/from", "sum/to", 1), tenantReads["range"].with("reverse", true)}
		for _, r := range tenantReads {
			calls = append(calls, r)
		}
		for _, r := range calls {
			if a := d.wantError(r, "unprovable outcome_unknown"); !strings.Contains(a.Message, options[d.name]) {
				t.Errorf("%v: got %v, want the remedy %s", r, a, options[d.name])
			}
		}
	})
}
