package e2e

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
)

// TestStartupTime checks that a node with default settings and an empty directory is ready within a
// second. It allows a few attempts for busy machines.
func TestStartupTime(t *testing.T) {
	if raceEnabled {
		t.Log("the race detector slows the binaries down; checking only that they become ready")
	}
	best := time.Hour
	for range 5 {
		began := time.Now()
		s := start(t, options{})
		s.get("/readyz").wantStatus(200)
		best = min(best, time.Since(began))
		s.stop()
		if best < time.Second {
			break
		}
	}
	if best >= time.Second && !raceEnabled {
		t.Errorf("ready after %v", best)
	}
}

// TestBanner checks that the commands in the startup banner can be pasted as they are.
func TestBanner(t *testing.T) {
	s := start(t, options{})
	for _, line := range []string{
		"curl -X PUT --data 'hello, ledger' http://" + s.addr + "/v1/kv/greeting",
		"curl http://" + s.addr + "/v1/kv/greeting",
	} {
		s.awaitLine("    " + line)
	}
	if got := strings.TrimSpace(s.awaitLine("  data ")); !strings.HasSuffix(got, s.dir) {
		t.Errorf("the banner shows %q for %s", got, s.dir)
	}
}

// TestStop checks that on SIGTERM and SIGINT a node completes the request in flight and exits with
// status 0.
func TestStop(t *testing.T) {
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT} {
		o := options{dir: t.TempDir()}
		s := start(t, o)
		s.put("before", "x")
		conn := s.dial()
		// The 100 Continue shows that the handler has received the request.
		fmt.Fprintf(conn, "PUT /v1/kv/late HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\nExpect: 100-continue\r\n\r\n")
		r := bufio.NewReader(conn)
		if line, err := r.ReadString('\n'); err != nil || !strings.Contains(line, "100") {
			t.Fatalf("%q, %v", line, err)
		}
		if _, err := r.ReadString('\n'); err != nil {
			t.Fatal(err)
		}
		s.signal(sig)
		eventually(t, func() string {
			c, err := net.Dial("tcp", s.addr)
			if err == nil {
				c.Close()
				return "the port is still open"
			}
			return ""
		})
		if _, err := io.WriteString(conn, "0123456789"); err != nil {
			t.Fatal(err)
		}
		s.readResponse(r, "PUT", "the request in flight").wantStatus(201)
		conn.Close()
		if code := s.wait(); code != 0 {
			t.Fatalf("exit status %d after %v:\n%s", code, sig, s.log.tail(8<<10))
		}
		s = start(t, o)
		s.get("/v1/kv/late").wantStatus(200).wantBody("0123456789")
		s.get("/v1/kv/before").wantStatus(200)
		s.stop()
	}
}

// TestShutdownTimeout checks that a stalled request delays shutdown only for the configured time.
func TestShutdownTimeout(t *testing.T) {
	s := start(t, options{env: []string{"SCRIBE_HTTP_SHUTDOWN_TIMEOUT=100ms"}})
	conn := s.dial()
	defer conn.Close()
	fmt.Fprintf(conn, "PUT /v1/kv/never HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\nExpect: 100-continue\r\n\r\n")
	if _, err := bufio.NewReader(conn).ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	s.stop()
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
	s := start(t, options{args: []string{"--config", file}})
	s.get("/v1/kv/x", "X-Request-ID", "quiet-request").wantStatus(404)
	write("[log]\nlevel = \"debug\"\n")
	s.signal(syscall.SIGHUP)
	s.awaitLine("msg=reloaded")
	s.get("/v1/kv/x", "X-Request-ID", "loud-request").wantStatus(404)
	s.awaitLine("loud-request")
	write("[log]\nlevel = \"noisy\"\n")
	s.signal(syscall.SIGHUP)
	if line := s.awaitLine("reload:"); !strings.Contains(line, "noisy") {
		t.Errorf("the reload error does not name the invalid value: %s", line)
	}
	s.get("/v1/kv/x", "X-Request-ID", "still-loud").wantStatus(404)
	s.awaitLine("still-loud")
	if strings.Contains(s.log.String(), "quiet-request") {
		t.Error("a request was logged below the level")
	}
	s.stop()
}

// TestSignalsWhileStarting checks that a reload or stop signal during startup is handled and does
// not kill the node.
func TestSignalsWhileStarting(t *testing.T) {
	o := options{dir: t.TempDir()}
	s := launch(t, o)
	eventually(t, func() string {
		if fileSize(filepath.Join(o.dir, "LOCK")) == 0 {
			return "the lock names no owner"
		}
		return ""
	})
	s.signal(syscall.SIGHUP)
	s.awaitLine("msg=reloaded")
	s.stop()
}

// TestStartupErrors expects exit status 1 and a last line that gives the remedy.
func TestStartupErrors(t *testing.T) {
	o := options{dir: t.TempDir()}
	s := start(t, o)
	wantRejected := func(o options, wantOutput ...string) {
		t.Helper()
		other := launch(t, o)
		if code := other.wait(); code != 1 {
			t.Fatalf("exit status %d, not 1:\n%s", code, other.log)
		}
		lines := strings.Split(strings.TrimSpace(other.log.String()), "\n")
		last := lines[len(lines)-1]
		for _, text := range append(wantOutput, "scribe-node: ") {
			if !strings.Contains(last, text) {
				t.Errorf("the last line does not contain %q: %s", text, last)
			}
		}
	}
	wantRejected(o, o.dir, "in use", fmt.Sprint(s.pid()))
	wantRejected(options{args: []string{"--listen", s.addr}}, s.addr, "in use")
	s.put("k", "v")
	s.stop()
	wantRejected(options{dir: o.dir, args: []string{"--node-id", "2"}}, o.dir, "node 1", "node 2")
	wantRejected(options{dir: o.dir, env: []string{"SCRIBE_NODE_ID=3"}}, "node 3")
	wantRejected(options{dir: filepath.Join(o.dir, "IDENTITY")}, "IDENTITY")
	start(t, o).get("/v1/kv/k").wantStatus(200).wantBody("v")
	sealed, _ := makeLedger(t)
	for _, missing := range []string{"wal", "IDENTITY", "MANIFEST", "segments", "wal/origin"} {
		dir := copyDir(t, sealed)
		if err := os.RemoveAll(filepath.Join(dir, missing)); err != nil {
			t.Fatal(err)
		}
		wantRejected(options{dir: dir, env: smallFiles()}, dir)
	}
	for _, pattern := range []string{"wal/0*.log", "segments/*"} {
		for i := range globFiles(t, sealed, pattern) {
			dir := copyDir(t, sealed)
			name := globFiles(t, dir, pattern)[i]
			if err := os.Remove(name); err != nil {
				t.Fatal(err)
			}
			wantRejected(options{dir: dir, env: smallFiles()}, dir)
		}
	}
}

// TestKillReleasesLock checks that a killed node leaves no lock behind.
func TestKillReleasesLock(t *testing.T) {
	o := options{dir: t.TempDir()}
	for range 3 {
		s := start(t, o)
		s.kill()
		if _, err := http.Get(s.url("/livez")); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatalf("after a kill: %v", err)
		}
	}
}
