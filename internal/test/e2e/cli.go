package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// Run runs one of the binaries under test to completion.
func Run(t testing.TB, env []string, name string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	cmd := exec.Command(filepath.Join(BinDir(), name), args...)
	cmd.Dir = t.TempDir()
	cmd.Env = append(append(CleanEnv(), "XDG_CONFIG_HOME="+cmd.Dir), env...)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	if err != nil && !errors.As(err, new(*exec.ExitError)) {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), out.String(), errs.String()
}

// WantOutput runs a CLI command once and checks its exit status and output.
func WantOutput(t testing.TB, env []string, status int, command string, texts ...string) {
	t.Helper()
	code, out, errs := Run(t, env, "scribe", strings.Fields(command)...)
	t.Logf("scribe %s\n%s%s", command, errs, out)
	for _, text := range append(texts, "") {
		if code != status || !strings.Contains(out+errs, text) {
			t.Fatalf("exit status %d, want %d and %q", code, status, text)
		}
	}
}

// A Workspace is a directory in which shell commands run against a node.
type Workspace struct {
	*Process
	WorkDir string
}

func NewWorkspace(t *testing.T) Workspace { return Workspace{Start(t, Options{}), t.TempDir()} }

// WantOutput runs a shell line that must succeed and print each of texts.
func (d Workspace) WantOutput(line string, texts ...string) {
	d.T.Helper()
	out, err := d.Shell(fmt.Sprintf("set -eo pipefail; PATH=%q:$PATH; cd %q; %s", BinDir(), d.WorkDir, line))
	for _, text := range append(texts, "") {
		if err != nil || !strings.Contains(out, text) {
			d.T.Fatalf("%s: %v, want %q in\n%s", line, err, text, out)
		}
	}
}

// WriteOrders writes orders.csv with its rows out of key order.
func (d Workspace) WriteOrders(rows int) {
	notes := []string{"plain", `"a, b"`, "\"two\r\nlines\"", `"5"" disk"`, "=1+1", "", " 007 ", "表;é"}
	b := []byte("id,customer,amount,day,note\n")
	for i := range rows {
		b = fmt.Appendf(b, "%d,Zoë Müller %d,%d.50,2026-03-%02d,%s\n", rows-i, i%977, i%2000-1000, 1+i%31, notes[i%len(notes)])
	}
	if err := os.WriteFile(filepath.Join(d.WorkDir, "orders.csv"), b, 0o600); err != nil {
		d.T.Fatal(err)
	}
}

func (d Workspace) WantPuts(n int) {
	d.T.Helper()
	d.WantOutput("echo $(scribe entries --op put | wc -l) | sed 's/.*/<&>/'", fmt.Sprintf("<%d>", n))
}

// StartPausedImport starts importing orders.csv and returns the body of the nth stream, which is
// withheld from the node until release is called.
func (d Workspace) StartPausedImport(n int32) (cmd *exec.Cmd, body []byte, release func()) {
	proxy := testkit.NewProxy(&url.URL{Scheme: "http", Host: d.Addr})
	held, released := make(chan []byte, 1), make(chan struct{})
	var streams atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.URL.Path == "/v1/stream" && streams.Add(1) == n {
			held <- body
			select {
			case <-released:
			case <-r.Context().Done():
				return
			}
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		proxy.ServeHTTP(w, r)
	}))
	d.T.Cleanup(server.Close)
	cmd = exec.CommandContext(d.T.Context(), filepath.Join(BinDir(), "scribe"), "import", "orders.csv", "--key", "orders/{id}",
		"--endpoint", server.URL)
	out := new(bytes.Buffer)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = d.WorkDir, CleanEnv(), out, out
	if err := cmd.Start(); err != nil {
		d.T.Fatal(err)
	}
	select {
	case body = <-held:
	case <-time.After(2 * time.Minute):
		d.T.Fatalf("the import has sent %d streams", streams.Load())
	}
	return cmd, body, func() { close(released) }
}

const ImportOrders = "scribe import orders.csv --key 'orders/{id}'"

func CountMatching(entries []Entry, is func(*Entry) bool) (n int) {
	for i := range entries {
		if is(&entries[i]) {
			n++
		}
	}
	return n
}
