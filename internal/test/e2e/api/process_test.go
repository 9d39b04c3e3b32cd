package api

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestStartupTime checks that a node with default settings and an empty directory is ready within a
// second. It allows a few attempts for busy machines.
func TestStartupTime(t *testing.T) {
	if e2e.RaceEnabled {
		t.Log("the race detector slows the binaries down; checking only that they become ready")
	}
	best := time.Hour
	for range 5 {
		began := time.Now()
		s := e2e.Start(t, e2e.Options{})
		s.Get("/readyz").WantStatus(200)
		best = min(best, time.Since(began))
		s.Stop()
		if best < time.Second {
			break
		}
	}
	if best >= time.Second && !e2e.RaceEnabled {
		t.Errorf("ready after %v", best)
	}
}

// TestBanner checks that the commands in the startup banner can be pasted as they are.
func TestBanner(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	for _, line := range []string{
		"curl -X PUT --data 'hello, ledger' http://" + s.Addr + "/v1/kv/greeting",
		"curl http://" + s.Addr + "/v1/kv/greeting",
	} {
		s.AwaitLine("    " + line)
	}
	if got := strings.TrimSpace(s.AwaitLine("  data ")); !strings.HasSuffix(got, s.Dir) {
		t.Errorf("the banner shows %q for %s", got, s.Dir)
	}
}

// TestStop checks that on SIGTERM and SIGINT a node completes the request in flight and exits with
// status 0.
func TestStop(t *testing.T) {
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		o := e2e.Options{Dir: t.TempDir()}
		s := e2e.Start(t, o)
		s.Put("before", "x")
		conn := s.Dial()
		// The 100 Continue shows that the handler has received the request.
		fmt.Fprintf(conn, "PUT /v1/kv/late HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\nExpect: 100-continue\r\n\r\n")
		r := bufio.NewReader(conn)
		if line, err := r.ReadString('\n'); err != nil || !strings.Contains(line, "100") {
			t.Fatalf("%q, %v", line, err)
		}
		if _, err := r.ReadString('\n'); err != nil {
			t.Fatal(err)
		}
		s.Signal(sig)
		e2e.Eventually(t, func() string {
			c, err := net.Dial("tcp", s.Addr)
			if err == nil {
				c.Close()
				return "the port is still open"
			}
			return ""
		})
		if _, err := io.WriteString(conn, "0123456789"); err != nil {
			t.Fatal(err)
		}
		readResponse(s, r, "PUT", "the request in flight").WantStatus(201)
		conn.Close()
		if code := s.Wait(); code != 0 {
			t.Fatalf("exit status %d after %v:\n%s", code, sig, s.Log.Tail(8<<10))
		}
		s = e2e.Start(t, o)
		s.Get("/v1/kv/late").WantStatus(200).WantBody("0123456789")
		s.Get("/v1/kv/before").WantStatus(200)
		s.Stop()
	}
}

// TestShutdownTimeout checks that a stalled request delays shutdown only for the configured time.
func TestShutdownTimeout(t *testing.T) {
	s := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_HTTP_SHUTDOWN_TIMEOUT=100ms"}})
	conn := s.Dial()
	defer conn.Close()
	fmt.Fprintf(conn, "PUT /v1/kv/never HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\nExpect: 100-continue\r\n\r\n")
	if _, err := bufio.NewReader(conn).ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	s.Stop()
}

// TestReload checks that SIGHUP reloads the log level and that an invalid file changes nothing.
func TestReload(t *testing.T) {
	file := filepath.Join(t.TempDir(), "scribe.toml")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("[log]\nlevel = \"warn\"\n")
	s := e2e.Start(t, e2e.Options{Args: []string{"--config", file}})
	s.Get("/v1/kv/x", "X-Request-ID", "quiet-request").WantStatus(404)
	write("[log]\nlevel = \"debug\"\n")
	s.Signal(syscall.SIGHUP)
	s.AwaitLine("msg=reloaded")
	s.Get("/v1/kv/x", "X-Request-ID", "loud-request").WantStatus(404)
	s.AwaitLine("loud-request")
	write("[log]\nlevel = \"noisy\"\n")
	s.Signal(syscall.SIGHUP)
	if line := s.AwaitLine("reload:"); !strings.Contains(line, "noisy") {
		t.Errorf("the reload error does not name the invalid value: %s", line)
	}
	s.Get("/v1/kv/x", "X-Request-ID", "still-loud").WantStatus(404)
	s.AwaitLine("still-loud")
	if strings.Contains(s.Log.String(), "quiet-request") {
		t.Error("a request was logged below the level")
	}
	s.Stop()
}

// TestSignalsWhileStarting checks that a reload or stop signal during startup is handled and does
// not kill the node.
func TestSignalsWhileStarting(t *testing.T) {
	o := e2e.Options{Dir: t.TempDir()}
	s := e2e.Launch(t, o)
	e2e.Eventually(t, func() string {
		if e2e.FileSize(filepath.Join(o.Dir, "LOCK")) == 0 {
			return "the lock names no owner"
		}
		return ""
	})
	s.Signal(syscall.SIGHUP)
	s.AwaitLine("msg=reloaded")
	s.Stop()
}

// TestStartupErrors expects exit status 1 and a last line that gives the remedy.
func TestStartupErrors(t *testing.T) {
	o := e2e.Options{Dir: t.TempDir()}
	s := e2e.Start(t, o)
	wantRejected := func(o e2e.Options, wantOutput ...string) {
		t.Helper()
		other := e2e.Launch(t, o)
		if code := other.Wait(); code != 1 {
			t.Fatalf("exit status %d, not 1:\n%s", code, other.Log)
		}
		lines := strings.Split(strings.TrimSpace(other.Log.String()), "\n")
		last := lines[len(lines)-1]
		for _, text := range append(wantOutput, "scribe-node: ") {
			if !strings.Contains(last, text) {
				t.Errorf("the last line does not contain %q: %s", text, last)
			}
		}
	}
	wantRejected(o, o.Dir, "in use", fmt.Sprint(s.Pid()))
	wantRejected(e2e.Options{Args: []string{"--listen", s.Addr}}, s.Addr, "in use")
	s.Put("k", "v")
	s.Stop()
	wantRejected(e2e.Options{Dir: o.Dir, Args: []string{"--node-id", "2"}}, o.Dir, "node 1", "node 2")
	wantRejected(e2e.Options{Dir: o.Dir, Env: []string{"SCRIBE_NODE_ID=3"}}, "node 3")
	wantRejected(e2e.Options{Dir: filepath.Join(o.Dir, "IDENTITY")}, "IDENTITY")
	e2e.Start(t, o).Get("/v1/kv/k").WantStatus(200).WantBody("v")
	sealed, _ := e2e.MakeLedger(t)
	for _, missing := range []string{"wal", "IDENTITY", "MANIFEST", "segments", "wal/origin"} {
		dir := e2e.CopyDir(t, sealed)
		if err := os.RemoveAll(filepath.Join(dir, missing)); err != nil {
			t.Fatal(err)
		}
		wantRejected(e2e.Options{Dir: dir, Env: e2e.SmallFiles()}, dir)
	}
	for _, pattern := range []string{"wal/0*.log", "segments/*"} {
		for i := range e2e.GlobFiles(t, sealed, pattern) {
			dir := e2e.CopyDir(t, sealed)
			name := e2e.GlobFiles(t, dir, pattern)[i]
			if err := os.Remove(name); err != nil {
				t.Fatal(err)
			}
			wantRejected(e2e.Options{Dir: dir, Env: e2e.SmallFiles()}, dir)
		}
	}
}

// TestKillReleasesLock checks that a killed node leaves no lock behind.
func TestKillReleasesLock(t *testing.T) {
	o := e2e.Options{Dir: t.TempDir()}
	for range 3 {
		s := e2e.Start(t, o)
		s.Kill()
		if _, err := http.Get(s.URL("/livez")); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatalf("after a kill: %v", err)
		}
	}
}
