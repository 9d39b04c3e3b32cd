// Package gateway tests scribe gateway as a process in front of a real node.
package gateway

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/tidwall/gjson"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }

// A ledger is a protected node with the unlimited access key "alice" and the tenant's access key "shop".
type ledger struct {
	*e2e.Keyring
	verifier string // the file with the verifier key
}

func startLedger(t *testing.T, env ...string) *ledger {
	node := e2e.Start(t, e2e.Options{Env: env})
	l := &ledger{Keyring: e2e.Protect(t, node), verifier: filepath.Join(t.TempDir(), "ledger.pub")}
	l.Add("shop", "--tenant", "shop")
	l.saveVerifier()
	return l
}

func (l *ledger) saveVerifier() {
	if err := os.WriteFile(l.verifier, []byte(l.MustRun("checkpoint", "--verifier-key")), 0o600); err != nil {
		l.T.Fatal(err)
	}
}

// forEachAccessKey runs a test with full proofs, and with a tenant's signed answers.
func forEachAccessKey(t *testing.T, test func(t *testing.T, name, completeness string)) {
	t.Parallel()
	for name, completeness := range map[string]string{"alice": "proven", "shop": "signed"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, name, completeness)
		})
	}
}

// A gateway is a process that reaches its node through a proxy.
type gateway struct {
	*e2e.Process
	proxy                  *proxy
	secret, state, answers string
	document               *openapi3.T
	http                   *http.Client
}

func (l *ledger) startGateway(name string, flags ...string) *gateway {
	t, dir := l.T, l.T.TempDir()
	g := &gateway{
		proxy:   startProxy(t, l.Nodes[0]),
		secret:  l.Secret(name),
		state:   filepath.Join(dir, "state"),
		answers: filepath.Join(dir, "answers"),
		http:    &http.Client{Transport: &http.Transport{}},
	}
	args := []string{"gateway", "--listen", "127.0.0.1:0", "--endpoint", g.proxy.URL, "--verifier-key", l.verifier,
		"--state", g.state, "--access-key-file", l.File(name), "--answer-log", g.answers, "--call-timeout", "2m"}
	cmd := exec.Command(filepath.Join(e2e.BinDir(), "scribe"), append(args, flags...)...)
	cmd.Env = slices.DeleteFunc(e2e.CleanEnv(), func(v string) bool { return strings.HasPrefix(v, "GOMEMLIMIT=") })
	g.Process = e2e.LaunchProgram(t, cmd)
	g.Addr = strings.TrimPrefix(g.AwaitLine("listening on"), "listening on http://")
	g.loadDocument()
	return g
}

// loadDocument closes the document's schemas, so that an undocumented field fails a test.
func (g *gateway) loadDocument() {
	_, text := g.send("GET", "/openapi.yaml", "")
	text = strings.ReplaceAll(text, "additionalProperties: true", "additionalProperties: false")
	var err error
	g.document, err = openapi3.NewLoader().LoadFromData([]byte(text))
	if err != nil {
		g.T.Fatal(err)
	}
	if err := g.document.Validate(g.T.Context()); err != nil {
		g.T.Fatal(err)
	}
}

// send makes a request with the access key. headers alternate between names and values.
func (g *gateway) send(method, path, body string, headers ...string) (status int, text string) {
	request, err := http.NewRequest(method, g.URL(path), strings.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	request.Header.Set("Authorization", "Bearer "+g.secret)
	for header := range slices.Chunk(headers, 2) {
		request.Header.Set(header[0], header[1])
	}
	request.Host = request.Header.Get("Host")
	response, err := g.http.Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	read, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err.Error()
	}
	return response.StatusCode, string(read)
}

// call checks a response against the document, the status and the facts, which have the form PATH=VALUE.
func (g *gateway) call(route, body string, wantStatus int, facts ...string) gjson.Result {
	g.T.Helper()
	status, text := g.send("POST", "/verified/"+route, body)
	result := gjson.Parse(text)
	if status != wantStatus {
		g.T.Errorf("%s %.200s: status %d, want %d: %.600s", route, body, status, wantStatus, text)
		return result
	}
	responses := g.document.Paths.Value("/verified/" + route).Post.Responses
	schema := cmp.Or(responses.Status(status), responses.Default()).Value.Content.Get("application/json").Schema.Value
	if err := schema.VisitJSON(result.Value()); err != nil {
		g.T.Errorf("%s: the response violates the document: %.600s", route, err)
	}
	for _, fact := range facts {
		path, want, _ := strings.Cut(fact, "=")
		if got := result.Get(path).String(); got != want {
			g.T.Errorf("%s %.200s: %s is %.100q, want %q: %.600s", route, body, path, got, want, text)
		}
	}
	return result
}

func batchOf(id string, ops ...string) string {
	return fmt.Sprintf(`{"idempotency_key":%q,"ops":[%s]}`, id, strings.Join(ops, ","))
}

func put(key, value string) string {
	return fmt.Sprintf(`{"op":"put","key":%q,"value":%q}`, key, value)
}

func transfersOf(transfers ...string) string {
	return `{"transfers":[` + strings.Join(transfers, ",") + `]}`
}

// payment returns a transfer from an account that may be overdrawn by 100, with nulls as Spring sends them.
func payment(id string, amount int) string {
	return fmt.Sprintf(`{"key":"shop/t/%s","data":null,"subject":null,"adds":[{"key":"shop/ann","amount":"-%d","min":"-100","max":null},`+
		`{"key":"shop/bob","amount":"%[2]d","min":null,"if_exists":null}]}`, id, amount)
}
