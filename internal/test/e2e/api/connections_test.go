package api

import (
	"bufio"
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestIdleConnectionsDoNotExhaustDescriptors checks that a node can still create log files and
// segments when idle connections outnumber its descriptor limit.
func TestIdleConnectionsDoNotExhaustDescriptors(t *testing.T) {
	s := e2e.Start(t, e2e.Options{Env: e2e.SmallFiles(), Wrap: []string{"sh", "-c", `ulimit -n 256 && exec "$0" "$@"`}})
	s.AwaitLine("open_files=256 connections=112")
	for range 306 {
		defer s.Dial().Close()
	}
	for i := range 8 {
		s.Put(fmt.Sprint("key", i), strings.Repeat("x", 512<<10))
	}
	if line, grown := s.Log.Find("too many open files"); grown == nil {
		t.Error(line)
	}
	s.Stop()
}

// TestDrain checks that after SIGTERM a node is not ready but still accepts a write on an idle
// connection. A second signal ends the drain.
func TestDrain(t *testing.T) {
	s := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_HTTP_DRAIN_TIME=10m"}})
	conn := s.Dial()
	defer conn.Close()
	put := func(last bool) {
		t.Helper()
		fmt.Fprint(conn, "PUT /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\nb")
		r, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil || r.StatusCode != 201 || r.Close != last {
			t.Fatalf("%+v, %v", r, err)
		}
		r.Body.Close()
	}
	put(false)
	s.Signal(syscall.SIGTERM)
	e2e.Eventually(t, func() string {
		if s.Get("/readyz").Status != 503 {
			return "the node is ready"
		}
		return ""
	})
	put(true)
	s.Get("/livez").WantStatus(200)
	time.Sleep(100 * time.Millisecond) // signals sent close together are coalesced
	s.Stop()
}
