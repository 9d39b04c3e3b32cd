package e2e

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// TestOutOfDescriptors lowers a running node's descriptor limit below its current usage, then
// restores it.
func TestOutOfDescriptors(t *testing.T) {
	s := start(t, options{env: smallFiles()})
	c := plainClient() // reuses one connection
	defer c.CloseIdleConnections()
	do := func(method, path string, body []byte) *response {
		t.Helper()
		a, err := s.try(c, method, path, body)
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	limit := func(to, was *unix.Rlimit) {
		if err := unix.Prlimit(s.pid(), unix.RLIMIT_NOFILE, to, was); err != nil {
			t.Fatal(err)
		}
	}
	do("PUT", "/v1/kv/a", []byte("1")).wantStatus(201)
	var before unix.Rlimit
	limit(nil, &before)
	limit(&unix.Rlimit{Cur: 3, Max: before.Max}, nil)
	s.awaitLine("ulimit -n")
	large := noise(2<<20, "needs a log file")
	for _, a := range []*response{do("PUT", "/v1/kv/b", large).wantStatus(503), do("GET", "/health", nil)} {
		if text := string(a.body); !strings.Contains(text, "ulimit -n") || strings.Contains(text, "disk is full") {
			t.Errorf("%s: %s", a.what, text)
		}
	}
	do("GET", "/v1/kv/a", nil).wantBody("1")
	limit(&before, nil)
	s.awaitLine("files can be opened again")
	do("PUT", "/v1/kv/b", large).wantStatus(201)
}
