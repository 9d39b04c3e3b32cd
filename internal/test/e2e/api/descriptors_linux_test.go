package api

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestOutOfDescriptors lowers a running node's descriptor limit below its current usage, then
// restores it.
func TestOutOfDescriptors(t *testing.T) {
	s := e2e.Start(t, e2e.Options{Env: e2e.SmallFiles()})
	c := e2e.PlainClient() // reuses one connection
	defer c.CloseIdleConnections()
	do := func(method, path string, body []byte) *e2e.Response {
		t.Helper()
		a, err := s.Try(c, method, path, body)
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	limit := func(to, was *unix.Rlimit) {
		if err := unix.Prlimit(s.Pid(), unix.RLIMIT_NOFILE, to, was); err != nil {
			t.Fatal(err)
		}
	}
	do("PUT", "/v1/kv/a", []byte("1")).WantStatus(201)
	var before unix.Rlimit
	limit(nil, &before)
	limit(&unix.Rlimit{Cur: 3, Max: before.Max}, nil)
	s.AwaitLine("ulimit -n")
	large := e2e.Noise(2<<20, "needs a log file")
	for _, a := range []*e2e.Response{do("PUT", "/v1/kv/b", large).WantStatus(503), do("GET", "/health", nil)} {
		if text := string(a.Body); !strings.Contains(text, "ulimit -n") || strings.Contains(text, "disk is full") {
			t.Errorf("%s: %s", a.What, text)
		}
	}
	do("GET", "/v1/kv/a", nil).WantBody("1")
	limit(&before, nil)
	s.AwaitLine("files can be opened again")
	do("PUT", "/v1/kv/b", large).WantStatus(201)
}
