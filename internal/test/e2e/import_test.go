package e2e

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

var importRows = flag.Int("import-rows", 10_000, "rows of TestImportRoundTrip")

// A workspace is a directory in which shell commands run against a node.
type workspace struct {
	*process
	workDir string
}

func newWorkspace(t *testing.T) workspace { return workspace{start(t, options{}), t.TempDir()} }

// wantOutput runs a shell line that must succeed and print each of texts.
func (d workspace) wantOutput(line string, texts ...string) {
	d.t.Helper()
	out, err := d.shell(fmt.Sprintf("set -eo pipefail; PATH=%q:$PATH; cd %q; %s", binDir(), d.workDir, line))
	for _, text := range append(texts, "") {
		if err != nil || !strings.Contains(out, text) {
			d.t.Fatalf("%s: %v, want %q in\n%s", line, err, text, out)
		}
	}
}

// writeOrders writes orders.csv with its rows out of key order.
func (d workspace) writeOrders(rows int) {
	notes := []string{"plain", `"a, b"`, "\"two\r\nlines\"", `"5"" disk"`, "=1+1", "", " 007 ", "表;é"}
	b := []byte("id,customer,amount,day,note\n")
	for i := range rows {
		b = fmt.Appendf(b, "%d,Zoë Müller %d,%d.50,2026-03-%02d,%s\n", rows-i, i%977, i%2000-1000, 1+i%31, notes[i%len(notes)])
	}
	if err := os.WriteFile(filepath.Join(d.workDir, "orders.csv"), b, 0o600); err != nil {
		d.t.Fatal(err)
	}
}

func (d workspace) wantPuts(n int) {
	d.t.Helper()
	d.wantOutput("echo $(scribe entries --op put | wc -l) | sed 's/.*/<&>/'", fmt.Sprintf("<%d>", n))
}

// startPausedImport starts importing orders.csv and returns the body of the nth stream, which is
// withheld from the node until release is called.
func (d workspace) startPausedImport(n int32) (cmd *exec.Cmd, body []byte, release func()) {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: d.addr})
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
	d.t.Cleanup(server.Close)
	cmd = exec.CommandContext(d.t.Context(), filepath.Join(binDir(), "scribe"), "import", "orders.csv", "--key", "orders/{id}",
		"--endpoint", server.URL)
	out := new(bytes.Buffer)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = d.workDir, cleanEnv(), out, out
	if err := cmd.Start(); err != nil {
		d.t.Fatal(err)
	}
	select {
	case body = <-held:
	case <-time.After(2 * time.Minute):
		d.t.Fatalf("the import has sent %d streams", streams.Load())
	}
	return cmd, body, func() { close(released) }
}

const importOrders = "scribe import orders.csv --key 'orders/{id}'"

func TestImportRoundTrip(t *testing.T) {
	d, n := newWorkspace(t), *importRows
	d.writeOrders(n)
	for _, step := range [][]string{
		{importOrders, fmt.Sprintf(": %d added, 0 updated, 0 unchanged", n)},
		{importOrders, fmt.Sprintf(": 0 added, 0 updated, %d unchanged", n)},
		{"scribe export orders/ --exact -o back.csv"},
	} {
		began := time.Now()
		d.wantOutput(step[0], step[1:]...)
		t.Logf("%s: %v", step[0], time.Since(began))
	}
	d.wantOutput("cmp orders.csv back.csv")
	d.wantPuts(n)
}

// TestImportKilled delivers the last request of a killed import during the next import, and again
// after it.
func TestImportKilled(t *testing.T) {
	d := newWorkspace(t)
	d.writeOrders(4200)
	first, late, _ := d.startPausedImport(2)
	first.Process.Kill()
	first.Wait()
	second, _, release := d.startPausedImport(1)
	d.do("POST", "/v1/stream", bytes.Join(bytes.SplitAfter(late, []byte("\n"))[:4], nil), "Content-Type", "application/x-ndjson").wantStatus(200)
	release()
	if err := second.Wait(); err != nil || fmt.Sprint(second.Stdout) != "4200 records: 100 added, 0 updated, 4100 unchanged\n" {
		t.Fatalf("%v: %s", err, second.Stdout)
	}
	d.do("POST", "/v1/stream", late, "Content-Type", "application/x-ndjson").wantStatus(200)
	d.wantPuts(4200)
	d.wantOutput("scribe export --csv --exact | cmp - orders.csv")
}

func TestImportConflicts(t *testing.T) {
	d := newWorkspace(t)
	d.writeOrders(3)
	d.put("orders/2", "old")
	cmd, _, release := d.startPausedImport(1)
	d.put("orders/2", "theirs")
	release()
	if err := cmd.Wait(); err == nil || !strings.Contains(fmt.Sprint(cmd.Stdout), `line 3 of orders.csv: the key "orders/2" was not written`) {
		t.Fatalf("%v: %s", err, cmd.Stdout)
	}
	d.wantOutput(importOrders+" --keep-existing", "2 unchanged, 1 kept")
	d.wantOutput(importOrders+" --dry-run --json; scribe get orders/2", `"updated":1`, "theirs")
	d.wantOutput("scribe del orders/1; "+importOrders, "1 added, 1 updated, 1 unchanged")
	d.wantOutput(`printf 'key,value\nz,1\na,1\nz,2\n' > twice.csv; ! scribe import twice.csv`, "line 2 of twice.csv and line 4 of twice.csv")
	d.wantOutput(`! printf 'key,value\na,1\nb\n' | scribe import -`, "nothing was written: standard input: line 3")
	d.wantPuts(6)
	d.wantOutput("scribe import twice.csv --duplicates first; scribe export z", "2 added", `"value":"1"`)
	d.wantOutput("for i in 1 2; do scribe import twice.csv --duplicates last; done", "1 updated", "2 unchanged, 1 duplicate")
	d.wantOutput(`for i in 1 2; do echo '{"op":"delete","key":"z"}' | scribe import -; done`, "1 deleted", "1 unchanged")
	d.wantPuts(9)
}

func TestImportAmbiguousFiles(t *testing.T) {
	d := newWorkspace(t)
	d.wantOutput(`printf 'id,n\n=1+1,2\nTotal,2\nid,n\nb,3\n' > a.csv; ! scribe import a.csv --key '{id}'`,
		"nothing was written: a.csv: line 3", "--totals skip", "--totals keep")
	d.wantOutput("mkdir -p site/.git; echo x | tee site/{a,.env,.git/HEAD}; ! scribe import site", "--secrets skip")
	d.wantPuts(0)
	d.wantOutput("scribe import a.csv --key '{id}' --totals skip --repeated-headers skip", "2 added", "line 3", "line 4")
	d.wantOutput("scribe export -o b.csv; ! scribe import b.csv --key '{id}'", "line 2", "--formula-escapes remove")
	d.wantOutput("scribe import b.csv --key '{id}' --formula-escapes remove", "2 unchanged")
	d.wantOutput("scribe import site --secrets skip", "1 added", `skipped ".git"`, `credentials: ".env"`)
}

func TestExportAnyKey(t *testing.T) {
	d := newWorkspace(t)
	for _, key := range []string{"a", "a/b", "a/b/c", "../x", "/x", "b//c", "b/./c", "b/", ".", "nul\x00", "\xff", "c/d e", strings.Repeat("n", 300)} {
		d.do("PUT", "/v1/kv/"+url.PathEscape("f/"+key), []byte("="+key), "Content-Type", "text/x-test").wantStatus(201)
	}
	d.wantOutput("! scribe export f/ --dir out", "11 of 13 keys were skipped", `skipped the key "f/../x"`, "conflicts with the file of another key", "too long")
	d.wantOutput("echo [ $(find . -type f | sort) ]", "[ ./out/a ./out/c/d e ]")
	d.wantOutput("! scribe export f/ --dir out", "not empty")
	d.wantOutput("ln -s a out/link; scribe import out --prefix f/", "2 records: 0 added, 0 updated, 2 unchanged", `skipped "link"`)
	d.wantOutput("scribe range --json | scribe import -", "13 unchanged")
	for _, file := range []string{"all.ndjson", "all.json", "all.CSV", "all.tsv"} {
		d.wantOutput("scribe export --exact -o "+file+"; scribe import "+file, "13 unchanged")
	}
	d.wantOutput("! scribe export --rows -o all.json", "not a JSON object")
	other := workspace{start(t, options{}), d.workDir}
	other.wantOutput("scribe import all.json; scribe export | cmp - all.ndjson; ! ls *.partial")
}

func TestImportWithAccessKeys(t *testing.T) {
	d := newWorkspace(t)
	d.writeOrders(3)
	keys := protect(t, d.process)
	keys.add("shop", "--role", "writer", "--prefix", "orders/")
	keys.add("check", "--role", "auditor")
	shop := " --key-from " + keys.file("shop")
	d.wantOutput(importOrders+shop, "3 added")
	d.wantOutput(importOrders+shop, "3 unchanged")
	d.wantOutput("! "+importOrders+shop+" --prefix other/", "forbidden")
	d.wantOutput("! scribe export --key-from "+keys.file("check"), "a role that can read values")
	if out := keys.mustRun("export"); strings.Count(out, `{"key":`) != 3 {
		t.Errorf("the export of an admin: %s", out)
	}
}
