package main

import (
	"bytes"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/certs"
)

func expectHealth(t *testing.T, args string, environ []string, code int, text string) {
	t.Helper()
	var out bytes.Buffer
	if got := run(strings.Fields(args), environ, &out, &out); got != code || !strings.Contains(out.String(), text) {
		t.Errorf("%s: exit status %d, %q; want %d, %q", args, got, &out, code, text)
	}
}

func TestHealthPrintsResponse(t *testing.T) {
	for _, c := range []struct {
		args, path string
		status     int
		body       string
		code       int
		text       string
	}{
		{"health", "/health", 200, `{"status":"ok","node_id":2,"role":"leader"}`, 0, "ok (node 2, leader)\n"},
		{"health", "/health", 200, `{"status":"degraded","detail":"the disk"}`, 0, "degraded: the disk"},
		{"health", "/health", 503, `{"status":"failed"}`, 1, "failed: run scribe doctor"},
		{"health", "/health", 200, `<html>`, 1, "not a node's health report"},
		{"health", "/health", 200, `{"status":"UP"}`, 1, "not a node's health report"},
		{"health ready", "/readyz", 503, `{"status":503,"detail":"told to stop"}`, 1, "503 Service Unavailable: told to stop"},
		{"health --log-level warn live", "/livez", 200, `{"status":"ok"}`, 0, "ok\n"},
		{args: "live", code: 2, text: "health [ready|live|stoppable]"},
		{args: "health ready live", code: 2, text: "health [ready|live|stoppable]"},
		{args: "health --listen :0", code: 2, text: "port 0"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != c.path || r.Header.Get("Authorization") != "" {
				t.Errorf("%s asks for %s with %v", c.args, r.URL, r.Header)
			}
			w.WriteHeader(c.status)
			io.WriteString(w, c.body)
		}))
		everywhere := strings.Replace(server.URL, "http://127.0.0.1", "SCRIBE_LISTEN_ADDR=[::]", 1)
		expectHealth(t, c.args, []string{everywhere, "SCRIBE_KEY=secret"}, c.code, c.text)
		server.Close()
	}
}

func TestHealthStoppableWaitsForQuorum(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"status":"ok","needed_for_quorum":%v}`, requests.Add(1) == 1)
	}))
	defer server.Close()
	expectHealth(t, "health stoppable --listen "+server.Listener.Addr().String(), nil, 0, "waiting\nok\n")
	if requests.Load() != 2 {
		t.Errorf("%d requests, want 2", requests.Load())
	}
}

func TestHealthOverTLS(t *testing.T) {
	issue := func(role certs.Role, hosts ...string) certs.Files {
		dir, now := t.TempDir(), time.Now()
		if _, err := certs.NewAuthority(dir, string(role), time.Hour, now, false); err != nil {
			t.Fatal(err)
		}
		ca, err := certs.OpenAuthority(dir, now)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := ca.Issue(role, "a", hosts, time.Hour, now, false); err != nil {
			t.Fatal(err)
		}
		return certs.Files{Cert: dir + "/a.pem", Key: dir + "/a-key.pem", CA: dir + "/ca.pem"}
	}
	own, other := issue(certs.Node, "ledger.example.com"), issue(certs.Client)
	for _, c := range []struct {
		clientCA string
		environ  []string
		code     int
		text     string
	}{
		{"", nil, 0, "ok"},
		{own.CA, nil, 0, "ok"},
		{other.CA, nil, 1, "SCRIBE_CERT_FILE"},
		{other.CA, []string{"SCRIBE_CERT_FILE=" + other.Cert, "SCRIBE_KEY_FILE=" + other.Key}, 0, "ok"},
	} {
		secure, err := certs.NewServer(certs.ServerOptions{Files: certs.Files{Cert: own.Cert, Key: own.Key, CA: c.clientCA}})
		if err != nil {
			t.Fatal(err)
		}
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, `{"status":"ok"}`) }))
		server.TLS, server.Config.ErrorLog = secure.Config(), log.New(io.Discard, "", 0)
		server.StartTLS()
		environ := append(c.environ, "SCRIBE_TLS_CERT_FILE="+own.Cert, "SCRIBE_TLS_KEY_FILE="+own.Key)
		expectHealth(t, "health --listen "+server.Listener.Addr().String(), environ, c.code, c.text)
		server.Close()
	}
}
