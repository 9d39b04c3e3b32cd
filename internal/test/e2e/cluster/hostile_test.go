package cluster

import (
	"bytes"
	"fmt"
	"math"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestHostileFrames sends invalid traffic to the Raft port of every node in a running cluster. All
// of it must be rejected or counted, the term must not change, and no node may allocate memory for
// a length that was only claimed.
func TestHostileFrames(t *testing.T) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	f := c.StartTraffic("hostile", 4, 500, c.Nodes...)
	f.AwaitAck(time.Now())
	before := make(map[*e2e.Peer]int64)
	for _, p := range c.Nodes {
		before[p] = p.RSS("RssAnon")
	}
	wantStableTerm(c, f, c.Nodes, func() {
		for _, p := range c.Nodes {
			sendBadHellos(c, p)
			sendBadFrames(c, p)
			floodWithClaims(c, p)
		}
	})
	for _, p := range c.Nodes {
		if grown := p.RSS("RssAnon") - before[p]; grown > 256<<20 && !e2e.RaceEnabled {
			t.Errorf("node %d grew by %d MiB", p.ID, grown>>20)
		}
	}
	f.End()
	f.Verify(t, c.ReplayAll(c.Nodes...))
}

const (
	rejectedTotal  = "scribe_transport_refused_total"
	badFramesTotal = "scribe_transport_bad_frames_total"
)

// sendBadHellos sends hellos that must be rejected.
func sendBadHellos(c *e2e.Cluster, p *e2e.Peer) {
	t := c.T
	t.Helper()
	for _, v := range []struct {
		name       string
		change     func(s *fakePeer)
		wantReason string
		label      string
	}{
		{"another cluster", func(s *fakePeer) { s.cluster[3] ^= 1 }, "cluster", `reason="cluster"`},
		{"meant for another node", func(s *fakePeer) { s.to = 77 }, "77", `reason="to"`},
		{"under its own number", func(s *fakePeer) { s.from = p.ID }, fmt.Sprint(p.ID), `reason="own_id"`},
		{"another version", func(s *fakePeer) { s.version = 9 }, "version", `reason="version"`},
	} {
		s := newFakePeer(p)
		v.change(s)
		counted := p.MustMetric(rejectedTotal, v.label)
		reason := s.handshake(p)
		if reason == "" || !strings.Contains(reason, v.wantReason) {
			t.Errorf("%s (%s): rejected with %q", v.name, s, reason)
		}
		if got := p.MustMetric(rejectedTotal, v.label); got <= counted {
			t.Errorf("%s: %s{%s} stays at %v", v.name, rejectedTotal, v.label, got)
		}
		p.AwaitLine(reason)
	}
	// Data that is not a hello gets no response.
	counted := p.MustMetric(rejectedTotal, `reason="hello"`)
	s := newFakePeer(p)
	torn := s.hello()
	torn[40] ^= 1
	garbage := [][]byte{[]byte("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"), bytes.Repeat([]byte{0xff}, 4096), e2e.Noise(1<<20, "hello"),
		make([]byte, 4096), torn}
	for _, b := range garbage {
		s.dial(p)
		s.send(b)
		s.awaitClose()
	}
	e2e.Eventually(t, func() string {
		if got := p.MustMetric(rejectedTotal, `reason="hello"`); got < counted+float64(len(garbage)) {
			return fmt.Sprintf("%v of %d malformed hellos were counted", got-counted, len(garbage))
		}
		return ""
	})
	if p == c.Nodes[0] { // half a hello, then silence; the timeout takes several seconds
		s.dial(p)
		s.send(s.hello()[:50])
		s.awaitClose()
	}
}

// sendBadFrames completes the handshake and then sends frames that must close the connection.
func sendBadFrames(c *e2e.Cluster, p *e2e.Peer) {
	t := c.T
	t.Helper()
	for _, v := range []struct {
		name  string
		class byte
		send  func(s *fakePeer) []byte
		label string
	}{
		{"garbage", classMessages, func(s *fakePeer) []byte { return e2e.Noise(4096, "frame") }, `reason="header"`},
		{"4 GiB claimed", classMessages, func(s *fakePeer) []byte { return s.frameWithLength(frameMessage, math.MaxUint32, nil) }, `reason="length"`},
		{"over the limit of bulk", classBulk, func(s *fakePeer) []byte { return s.frameWithLength(frameBulk, 200<<20, nil) }, `reason="length"`},
		{"of another class", classBulk, func(s *fakePeer) []byte { return s.frame(frameMessage, []byte("x")) }, `reason="kind"`},
		{"of no kind", classMessages, func(s *fakePeer) []byte { return s.frame(200, []byte("x")) }, `reason="kind"`},
		{"replayed", classMessages, func(s *fakePeer) []byte {
			b := s.frame(frameRequest, nil)
			return append(b, b...)
		}, `reason="number"`},
		{"out of turn", classMessages, func(s *fakePeer) []byte {
			s.number = math.MaxUint64
			return s.frame(frameRequest, nil)
		}, `reason="number"`},
		{"a flipped bit", classMessages, func(s *fakePeer) []byte {
			b := s.frame(frameRequest, []byte("payload"))
			b[len(b)-1] ^= 1
			return b
		}, `reason="payload"`},
		{"no message", classMessages, func(s *fakePeer) []byte { return s.frame(frameMessage, []byte("no message")) }, `reason="message"`},
		{"a term of 2^64-1", classMessages, func(s *fakePeer) []byte {
			return s.frame(frameMessage, s.message(1, math.MaxUint64))
		}, `reason="message"`},
		{"an append of term 2^63", classMessages, func(s *fakePeer) []byte {
			return s.frame(frameMessage, s.message(5, 1<<63))
		}, `reason="message"`},
		{"in another's name", classMessages, func(s *fakePeer) []byte {
			s.from = p.ID%3 + 1
			return s.frame(frameMessage, s.message(1, 1<<20))
		}, `reason="sender"`},
		{"of another cluster", classMessages, func(s *fakePeer) []byte {
			s.cluster[0] ^= 1
			return s.frame(frameMessage, s.message(1, 1<<20))
		}, `reason="sender"`},
	} {
		counted := p.MustMetric(badFramesTotal, v.label)
		s := newFakePeer(p)
		s.class = v.class
		if reason := s.handshake(p); reason != "" {
			t.Errorf("%s: handshake rejected with %q", v.name, reason)
			continue
		}
		s.send(v.send(s))
		s.awaitClose()
		if got := p.MustMetric(badFramesTotal, v.label); got <= counted {
			t.Errorf("%s: %s{%s} stays at %v", v.name, badFramesTotal, v.label, got)
		}
	}
	// Send half a frame and close only the write side, since a reset could discard the data.
	counted := p.MustMetric(badFramesTotal, `reason="half"`)
	s := newFakePeer(p)
	s.handshake(p)
	s.send(s.frameWithLength(frameRequest, 100<<20, e2e.Noise(1000, "half")))
	if err := s.conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Error(err)
	}
	e2e.Eventually(t, func() string {
		if got := p.MustMetric(badFramesTotal, `reason="half"`); got <= counted {
			return "half a frame is not counted"
		}
		return ""
	})
}

// floodWithClaims opens many connections that claim a large frame, send little and stay open.
func floodWithClaims(c *e2e.Cluster, p *e2e.Peer) {
	c.T.Helper()
	for i := range 100 {
		s := newFakePeer(p)
		s.from = uint64(1000 + i)
		if s.handshake(p) == "" {
			s.send(s.frameWithLength(frameRequest, 150<<20, e2e.Noise(100, "flood")))
		}
	}
}

// TestWrongPeer checks that nodes reject a node of another cluster, including one at a peer's
// address, and that both sides log which cluster is which.
func TestWrongPeer(t *testing.T) {
	foreignCluster := e2e.FormCluster(t, e2e.ClusterOptions{})
	p := foreignCluster.Nodes[0]
	// Two nodes of the new cluster take over addresses of the first cluster.
	c := e2e.NewCluster(t, e2e.ClusterOptions{})
	for i, q := range foreignCluster.Nodes[1:] {
		q.Stop()
		own := &c.Nodes[i+1].Raft
		for _, n := range c.Nodes {
			for k := range n.Args {
				n.Args[k] = strings.ReplaceAll(n.Args[k], *own, q.Raft)
			}
		}
		*own = q.Raft
	}
	c.StartAll()
	c.AwaitReady(c.Nodes...)
	f := c.StartTraffic("wrong", 2, 100, c.Nodes...)
	wantStableTerm(c, f, c.Nodes, func() {
		p.AwaitLine("cluster " + c.Nodes[0].Status().ClusterID)
		e2e.Eventually(t, func() string {
			if p.MetricOr0("scribe_transport_refused_by_peer_total", `reason="cluster"`) == 0 {
				return "the foreign node counted no rejection"
			}
			return ""
		})
		for _, q := range c.Nodes[1:] {
			line := q.AwaitLine(q.Status().ClusterID + ", node 1 to cluster ")
			t.Logf("node %d: %s", q.ID, line)
		}
	})
	f.End()
}
