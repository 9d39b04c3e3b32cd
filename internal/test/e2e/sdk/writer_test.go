//go:build sdk

package sdk

import (
	"strconv"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// sdkWriter checks that a buffered write reaches the ledger without a flush, or is reported.
func sdkWriter(t *testing.T) {
	node := e2e.Start(t, e2e.Options{})
	ledger, verify := newLedgerReader(t, client.Options{}, node.URL("")), sdkRequest{"verify": []string{node.VerifierKey()}}
	down := "http://" + e2e.FreePorts(t, 1)[0]
	timed, closeWriter := sdkRequest{"op": "writer_open"}, sdkRequest{"op": "writer_close"}
	untimed := timed.with("flush_ms", 3_600_000)
	// buffer opens a client and a writer, and buffers one write.
	buffer := func(d *driver, endpoint string, writer sdkRequest) *session {
		s := newSession(d.t, d, node, ledger)
		s.open(verify.with("attempts", 1), endpoint)
		s.write(writer)
		s.write(s.put("a", "1").with("op", "writer_put"))
		return s
	}

	group := newDriverGroup(t)
	group.run("by-time", func(_ *testing.T, d *driver) {
		s := buffer(d, node.URL(""), timed)
		s.awaitKey("a")
		s.write(s.put("b", "2").with("op", "writer_put"))
		s.awaitKey("b")
		s.write(closeWriter)
		s.wantWrites("a=1", "b=2")
	})
	group.run("rejected", func(t *testing.T, d *driver) {
		s := buffer(d, node.URL(""), timed)
		s.write(s.put("a", "2").with("op", "writer_put").with("if_absent", true))
		s.awaitKey("a")
		s.wantError(closeWriter, "condition_failed")
		s.wantWrites("a=1")
	})
	group.run("repeated", func(t *testing.T, d *driver) {
		s, want := buffer(d, node.URL(""), timed), []string{"a=1"}
		s.write(s.put("a", "2").with("op", "writer_put").with("if_absent", true))
		s.awaitKey("a")
		e2e.Eventually(t, func() string {
			value := strconv.Itoa(len(want))
			put := s.put("b", value).with("op", "writer_put")
			if want = append(want, "b="+value); d.call(put).Kind != "condition_failed" {
				return "no write has reported the rejection"
			}
			s.write(put)
			return ""
		})
		s.write(closeWriter)
		s.wantWrites(want...)
	})
	for _, op := range []string{"writer_close", "close"} {
		group.run(op, func(_ *testing.T, d *driver) {
			s := buffer(d, node.URL(""), untimed)
			s.wantWrites()
			s.write(sdkRequest{"op": op})
			s.wantWrites("a=1")
		})
	}
	group.run("exit", func(t *testing.T, d *driver) {
		s := buffer(d, node.URL(""), untimed)
		if report := s.exit(); report != "" {
			t.Errorf("the program reported %s", report)
		}
		s.wantWrites("a=1")
	})
	newDriverGroup(t).run("failed-close", func(_ *testing.T, d *driver) {
		defer d.exit()
		buffer(d, down, untimed).wantError(sdkRequest{"op": "close"}, "unavailable")
	})
	newDriverGroup(t).run("failed-exit", func(t *testing.T, d *driver) {
		if report := buffer(d, down, untimed).exit(); !strings.Contains(strings.ToLower(report), "write") {
			t.Errorf("the program dropped a write, and reported %q", report)
		}
	})
}

// awaitKey waits until the ledger has a key.
func (s *session) awaitKey(key string) {
	s.t.Helper()
	e2e.Eventually(s.t, func() string {
		if _, err := s.ledger.Get(s.t.Context(), s.prefix+key, client.GetOptions{}); err != nil {
			return err.Error()
		}
		return ""
	})
}
