// Package forward tests scribe forward as a process between real nodes and an HTTP receiver.
package forward

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestMain(m *testing.M) { e2e.Main(m) }

// A receiver keeps the lines of the requests that it accepts.
type receiver struct {
	*httptest.Server
	t *testing.T

	mu       sync.Mutex
	lines    []gjson.Result
	requests int
	respond  responder
}

// A responder handles a request in the receiver's place, or returns false to let the receiver accept it.
type responder func(w http.ResponseWriter, r *http.Request, body []byte) (hasResponded bool)

func respondWith(status int) responder {
	return func(w http.ResponseWriter, _ *http.Request, _ []byte) bool {
		w.WriteHeader(status)
		return true
	}
}

func newReceiver(t *testing.T) *receiver {
	r := &receiver{t: t}
	r.Server = httptest.NewUnstartedServer(r)
	t.Cleanup(r.Close)
	return r
}

func startReceiver(t *testing.T) *receiver {
	r := newReceiver(t)
	r.Start()
	return r
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	body, err := io.ReadAll(request.Body)
	if err != nil {
		w.WriteHeader(http.StatusBadRequest) // The sender was killed.
		return
	}

	r.mu.Lock()
	r.requests++
	respond := r.respond
	r.mu.Unlock()
	if respond != nil && respond(w, request, body) {
		return
	}

	if request.Method != http.MethodPost || request.Header.Get("Content-Type") != "application/x-ndjson" {
		r.t.Errorf("got a %s of %q", request.Method, request.Header.Get("Content-Type"))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for line := range bytes.Lines(body) {
		if !json.Valid(line) {
			r.t.Errorf("got the line %q", line)
		}
		r.lines = append(r.lines, gjson.ParseBytes(line))
	}
}

func (r *receiver) setResponder(respond responder) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.respond = respond
}

func (r *receiver) received() []gjson.Result {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.lines)
}

func (r *receiver) countRequests() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.requests
}

// await waits for n lines, and returns all that have been received.
func (r *receiver) await(n int) []gjson.Result {
	r.t.Helper()
	e2e.Eventually(r.t, func() string {
		if got := len(r.received()); got < n {
			return fmt.Sprintf("the receiver has %d of %d lines", got, n)
		}
		return ""
	})
	return r.received()
}

// wantKeys waits until the receiver has exactly the lines with these keys, in this order.
func (r *receiver) wantKeys(want ...string) {
	r.t.Helper()
	if got := fieldOf(r.await(len(want)), "key"); !slices.Equal(got, want) {
		r.t.Fatalf("the receiver has %d keys %.300q, want %d keys %.300q", len(got), fmt.Sprint(got), len(want), fmt.Sprint(want))
	}
}

func fieldOf(lines []gjson.Result, name string) (values []string) {
	for _, line := range lines {
		values = append(values, line.Get(name).String())
	}
	return values
}

// A ledger is a protected node with a key store, the admin "alice", and the access key "siem" for acme/.
type ledger struct {
	*e2e.Keyring
	node     *e2e.Process
	options  e2e.Options // restart the node
	admin    *client.Client
	verifier string // the file with the verifier key
	position string // a file that does not exist at first
}

func startLedger(t *testing.T) *ledger {
	options := e2e.Options{
		Dir:  t.TempDir(),
		Args: []string{"--listen", e2e.FreePorts(t, 1)[0]},
		Env:  []string{e2e.NewMasterKeyFile(t).Env()},
	}
	node := e2e.Start(t, options)

	l := &ledger{Keyring: e2e.Protect(t, node), node: node, options: options}
	l.verifier = filepath.Join(l.Dir, "ledger.pub")
	l.position = filepath.Join(l.Dir, "position")
	l.Add("siem", "--role", "reader", "--prefix", "acme/")
	l.saveVerifier()

	var err error
	l.admin, err = client.New([]string{node.URL("")}, client.Options{Key: l.Secret("alice")})
	testkit.NoError(t, err)
	t.Cleanup(l.admin.CloseIdleConnections)
	return l
}

func (l *ledger) saveVerifier() {
	writeFile(l.T, l.verifier, l.MustRun("checkpoint", "--verifier-key"))
}

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	testkit.NoError(t, os.WriteFile(name, []byte(text), 0o600))
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	content, err := os.ReadFile(name)
	testkit.NoError(t, err)
	return string(content)
}

// put writes a value of this size to each key, in one batch.
func (l *ledger) put(size int, keys ...string) {
	l.T.Helper()
	var ops []client.BatchOp
	for _, key := range keys {
		ops = append(ops, client.BatchOp{Op: client.OpPut, Key: key, Value: bytes.Repeat([]byte("v"), size)})
	}

	_, err := l.admin.Batch(l.T.Context(), ops, "")
	testkit.NoError(l.T, err)
}

func numberedKeys(prefix string, n int) (keys []string) {
	for i := range n {
		keys = append(keys, prefix+strconv.Itoa(i))
	}
	return keys
}

// command returns a forwarder of acme/ to r. The flags override its defaults.
func (l *ledger) command(r *receiver, flags ...string) *exec.Cmd {
	args := []string{"forward", "--prefix", "acme/", "--to", r.URL, "--position", l.position, "--metrics", "127.0.0.1:0",
		"--endpoint", l.node.URL(""), "--verifier-key", l.verifier, "--access-key-file", l.File("siem")}
	return scribeCommand(append(args, flags...)...)
}

func scribeCommand(args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(e2e.BinDir(), "scribe"), args...)
	cmd.Env = e2e.CleanEnv()
	return cmd
}

func (l *ledger) startForwarder(r *receiver, flags ...string) *e2e.Process {
	l.T.Helper()
	return e2e.LaunchProgram(l.T, l.command(r, flags...))
}

// wantExit waits until a forwarder has exited with the status, and has printed the texts.
func wantExit(t *testing.T, p *e2e.Process, status int, texts ...string) {
	t.Helper()
	got := p.Wait()
	output := p.Log.String()
	lacksText := slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(output, text) })
	if got != status || lacksText {
		t.Errorf("exit status %d, want %d with %q:\n%s", got, status, texts, output)
	}
}

// awaitMetric waits until a forwarder's metric satisfies isWanted.
func awaitMetric(t *testing.T, p *e2e.Process, name string, isWanted func(float64) bool) {
	t.Helper()
	url := gjson.Get(p.AwaitLine("serving metrics"), "url").String()

	e2e.Eventually(t, func() string {
		text, err := e2e.FetchText(e2e.PlainClient(), url)
		if err != nil {
			return err.Error()
		}

		_, rest, _ := strings.Cut(text, "\n"+name+" ")
		number, _, _ := strings.Cut(rest, "\n")
		if value, err := strconv.ParseFloat(number, 64); err != nil || !isWanted(value) {
			return fmt.Sprintf("%s is %q", name, number)
		}
		return ""
	})
}

func isZero(value float64) bool     { return value == 0 }
func isPositive(value float64) bool { return value > 0 }
