package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/merkle"
)

func TestContexts(t *testing.T) {
	other, c := newTestCLI(t)
	var shown string
	prod := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		shown = r.Header.Get("Authorization")
		fmt.Fprint(w, `{"entries":[]}`)
	}))
	defer prod.Close()
	dir, otherURL, key := t.TempDir(), c.env[endpointEnv], client.DrawSecret()
	c.login, c.stdin = filepath.Join(dir, "login.json"), key
	c.mustRun("context", "add", "prod", prod.Listener.Addr().String(), "--access-key-file", "-")
	if info, err := os.Stat(filepath.Join(dir, "contexts", "prod.json")); err != nil || info.Mode().Perm() != 0o600 {
		t.Fatal(info, err)
	}
	shown, c.env[keyEnv] = "", client.DrawSecret()
	if c.mustRun("ls", "--context", "prod"); shown != "Bearer "+key || other.last != nil {
		t.Error("environment variables override --context")
	}
	for args, want := range map[string]int{"--context=": exitUsage, "--context ../login": exitUsage, "--context prdo": exitFailure,
		"--context prod --endpoint " + otherURL: exitUsage} {
		if code, _, stderr := c.run(strings.Fields("ls " + args)...); code != want || other.last != nil {
			t.Errorf("%s: exit %d, %s", args, code, stderr)
		}
	}
	clear(c.env)
	c.mustRun("context", "use", "prod")
	if list := c.mustRun("context", "list"); list != "* prod  "+prod.URL+"\n" {
		t.Fatal(list)
	}
	if c.mustRun("ls", "--endpoint", otherURL); other.last.Header.Get("Authorization") != "" {
		t.Error("the access key was sent to another ledger")
	}
	c.stdin = client.DrawSecret()
	c.mustRun("context", "add", "prod", prod.URL, "--access-key-file", "-")
	if c.mustRun("ls", "--endpoint", prod.URL); shown != "Bearer "+c.stdin {
		t.Error("the context in use kept its old access key")
	}
	c.mustRun("context", "remove", "prod")
	if _, err := os.Stat(c.login); err == nil || c.mustRun("context", "list") != "" {
		t.Error("the context was not fully removed")
	}
}

func TestHostAndPort(t *testing.T) {
	r := target{endpoints: []string{"a:1", " [::1]:2/", ":3", "b:443", "Kept:1", "http://a", "https://a:1"}}
	r.addSchemes(savedLogin{Endpoints: []string{"https://kept:1"}})
	if got := strings.Join(r.endpoints, " "); got != "http://a:1 http://[::1]:2 http://127.0.0.1:3 https://b:443 https://Kept:1 http://a https://a:1" {
		t.Error(got)
	}
}

// Three keys are counted. b is rewritten during the confirmation prompt, and a just before its
// delete.
func TestPrefixDeleteSparesLaterWrites(t *testing.T) {
	var scans uint64
	var batches []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			entry := `{"key":"p/%s","seq":%d,"op":"put","time":"` + moment + `","leaf_hash":"` + merkle.Hash{}.String() + `"}`
			fmt.Fprintf(w, `{"entries":[`+entry+","+entry+","+entry+"]}", "a", 0, "b", 2+scans, "c", 1)
			scans++
			return
		}
		var body struct{ Ops []map[string]any }
		json.NewDecoder(r.Body).Decode(&body)
		if batches = append(batches, fmt.Sprint(body.Ops)); len(batches) == 1 {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusPreconditionFailed)
			fmt.Fprint(w, `{"code":"precondition_failed","op_index":0}`)
			return
		}
		fmt.Fprintf(w, `{"first_seq":9,"count":%d,"time":%q}`, len(body.Ops), moment)
	}))
	defer server.Close()
	c := &testCLI{t: t, env: map[string]string{endpointEnv: server.URL}, terminal: true, stdin: "\n"}
	if code, out, _ := c.run("del", "--prefix", "p/"); code != exitFailure || !strings.Contains(out, "deletes 3 keys") || batches != nil {
		t.Fatal(code, out, batches)
	}
	c.stdin = "y\n"
	if out := c.mustRun("del", "--prefix", "p/"); !strings.Contains(out, "1 of 3 keys deleted") || batches[1] != "[map[if_match:1 key:p/c op:delete]]" {
		t.Error(out, batches)
	}
}

func TestBenchReport(t *testing.T) {
	var latencies []time.Duration
	for ms := range time.Duration(100) {
		latencies = append(latencies, (100-ms)*time.Millisecond)
	}
	want := benchReport{"put", 100, 4, 2, 50, 50, 95, 99, 100, []benchBucket{{1, 1}, {2, 1}, {4, 2}, {8, 4}, {16, 8}, {32, 16}, {64, 32}, {128, 36}}}
	if got := newBenchReport("put", 4, 2*time.Second, latencies); !reflect.DeepEqual(got, want) {
		t.Error(got)
	}
}

func TestUnknownOutcomeIsNotUnavailable(t *testing.T) {
	busy := &client.Error{Status: http.StatusServiceUnavailable, Code: client.CodeNoLeader}
	if detailedExitCode(busy) != exitUnavailable || detailedExitCode(&client.OutcomeUnknownError{Err: busy}) != exitOutcomeUnknown {
		t.Error("the exit status does not show whether the write may have been applied")
	}
}
