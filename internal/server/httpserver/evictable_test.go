package httpserver

import (
	"net"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/scribe-ledger/scribe/internal/base/metricset"
	"github.com/scribe-ledger/scribe/internal/server/httpserver/servertest"
)

func TestEvictableResponseClosesConnectionWhenFull(t *testing.T) {
	for _, path := range []string{"/loop", "/general"} {
		synctest.Test(t, func(t *testing.T) {
			pipes := servertest.Serve(t, newServer(http.HandlerFunc(MarkEvictable), Options{MaxConns: 2}))
			first := pipes.Dial()
			if got := sendGet(first, path) + ", " + sendGet(first, path) + ", " + sendGet(pipes.Dial(), path); got != "200, 200, 200 close" {
				t.Errorf("%s: %s", path, got)
			}
		})
	}
}

// TestOtherStreamPreventsEviction covers an HTTP/2 connection that a proxy shares among clients.
func TestOtherStreamPreventsEviction(t *testing.T) {
	s := newSlotTable(1, new(metricset.Set))
	raw, _ := net.Pipe()
	c := s.addWaiting(raw)
	s.acquireSlot(c)
	s.markBusy(c)
	s.markBusy(c)
	if s.markEvictable(c) || s.pickVictim() != nil {
		t.Error("the connection is evictable while it carries another request")
	}
	s.markIdle(c)
	s.markBusy(c)
	if s.markEvictable(c); s.pickVictim() != c {
		t.Error("the connection is not evictable")
	}
	if s.markBusy(c); s.pickVictim() != nil {
		t.Error("a later request does not protect the connection")
	}
}
