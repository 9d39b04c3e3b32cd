package e2e

import (
	"bytes"
	"fmt"
	"math"
	"net"
	"strings"
	"testing"
	"time"
)

// TestHostileFrames sends invalid traffic to the Raft port of every node in a running cluster. All
// of it must be rejected or counted, the term must not change, and no node may allocate memory for
// a length that was only claimed.
func TestHostileFrames(t *testing.T) {
	c := formCluster(t, clusterOptions{})
	f := c.startTraffic("hostile", 4, 500, c.nodes...)
	f.awaitAck(time.Now())
	before := make(map[*peer]int64)
	for _, p := range c.nodes {
		before[p] = p.rss("RssAnon")
	}
	c.wantStableTerm(f, c.nodes, func() {
		for _, p := range c.nodes {
			c.sendBadHellos(p)
			c.sendBadFrames(p)
			c.floodWithClaims(p)
		}
	})
	for _, p := range c.nodes {
		if grown := p.rss("RssAnon") - before[p]; grown > 256<<20 && !raceEnabled {
			t.Errorf("node %d grew by %d MiB", p.id, grown>>20)
		}
	}
	f.end()
	f.verify(t, c.replayAll(c.nodes...))
}

const (
	rejectedTotal  = "scribe_transport_refused_total"
	badFramesTotal = "scribe_transport_bad_frames_total"
)

// sendBadHellos sends hellos that must be rejected.
func (c *cluster) sendBadHellos(p *peer) {
	t := c.t
	t.Helper()
	for _, v := range []struct {
		name       string
		change     func(s *fakePeer)
		wantReason string
		label      string
	}{
		{"another cluster", func(s *fakePeer) { s.cluster[3] ^= 1 }, "cluster", `reason="cluster"`},
		{"meant for another node", func(s *fakePeer) { s.to = 77 }, "77", `reason="to"`},
		{"under its own number", func(s *fakePeer) { s.from = p.id }, fmt.Sprint(p.id), `reason="own_id"`},
		{"another version", func(s *fakePeer) { s.version = 9 }, "version", `reason="version"`},
	} {
		s := p.newFakePeer()
		v.change(s)
		counted := p.mustMetric(rejectedTotal, v.label)
		reason := s.handshake(p)
		if reason == "" || !strings.Contains(reason, v.wantReason) {
			t.Errorf("%s (%s): rejected with %q", v.name, s, reason)
		}
		if got := p.mustMetric(rejectedTotal, v.label); got <= counted {
			t.Errorf("%s: %s{%s} stays at %v", v.name, rejectedTotal, v.label, got)
		}
		p.awaitLine(reason)
	}
	// Data that is not a hello gets no response.
	counted := p.mustMetric(rejectedTotal, `reason="hello"`)
	s := p.newFakePeer()
	torn := s.hello()
	torn[40] ^= 1
	garbage := [][]byte{[]byte("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n"), bytes.Repeat([]byte{0xff}, 4096), noise(1<<20, "hello"),
		make([]byte, 4096), torn}
	for _, b := range garbage {
		s.dial(p)
		s.send(b)
		s.awaitClose()
	}
	eventually(t, func() string {
		if got := p.mustMetric(rejectedTotal, `reason="hello"`); got < counted+float64(len(garbage)) {
			return fmt.Sprintf("%v of %d malformed hellos were counted", got-counted, len(garbage))
		}
		return ""
	})
	if p == c.nodes[0] { // half a hello, then silence; the timeout takes several seconds
		s.dial(p)
		s.send(s.hello()[:50])
		s.awaitClose()
	}
}

// sendBadFrames completes the handshake and then sends frames that must close the connection.
func (c *cluster) sendBadFrames(p *peer) {
	t := c.t
	t.Helper()
	for _, v := range []struct {
		name  string
		class byte
		send  func(s *fakePeer) []byte
		label string
	}{
		{"garbage", classMessages, func(s *fakePeer) []byte { return noise(4096, "frame") }, `reason="header"`},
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
			s.from = p.id%3 + 1
			return s.frame(frameMessage, s.message(1, 1<<20))
		}, `reason="sender"`},
		{"of another cluster", classMessages, func(s *fakePeer) []byte {
			s.cluster[0] ^= 1
			return s.frame(frameMessage, s.message(1, 1<<20))
		}, `reason="sender"`},
	} {
		counted := p.mustMetric(badFramesTotal, v.label)
		s := p.newFakePeer()
		s.class = v.class
		if reason := s.handshake(p); reason != "" {
			t.Errorf("%s: handshake rejected with %q", v.name, reason)
			continue
		}
		s.send(v.send(s))
		s.awaitClose()
		if got := p.mustMetric(badFramesTotal, v.label); got <= counted {
			t.Errorf("%s: %s{%s} stays at %v", v.name, badFramesTotal, v.label, got)
		}
	}
	// Send half a frame and close only the write side, since a reset could discard the data.
	counted := p.mustMetric(badFramesTotal, `reason="half"`)
	s := p.newFakePeer()
	s.handshake(p)
	s.send(s.frameWithLength(frameRequest, 100<<20, noise(1000, "half")))
	if err := s.conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Error(err)
	}
	eventually(t, func() string {
		if got := p.mustMetric(badFramesTotal, `reason="half"`); got <= counted {
			return "half a frame is not counted"
		}
		return ""
	})
}

// floodWithClaims opens many connections that claim a large frame, send little and stay open.
func (c *cluster) floodWithClaims(p *peer) {
	c.t.Helper()
	for i := range 100 {
		s := p.newFakePeer()
		s.from = uint64(1000 + i)
		if s.handshake(p) == "" {
			s.send(s.frameWithLength(frameRequest, 150<<20, noise(100, "flood")))
		}
	}
}

// TestWrongPeer checks that nodes reject a node of another cluster, including one at a peer's
// address, and that both sides log which cluster is which.
func TestWrongPeer(t *testing.T) {
	foreignCluster := formCluster(t, clusterOptions{})
	p := foreignCluster.nodes[0]
	// Two nodes of the new cluster take over addresses of the first cluster.
	c := newCluster(t, clusterOptions{})
	for i, q := range foreignCluster.nodes[1:] {
		q.stop()
		own := &c.nodes[i+1].raft
		for _, n := range c.nodes {
			for k := range n.args {
				n.args[k] = strings.ReplaceAll(n.args[k], *own, q.raft)
			}
		}
		*own = q.raft
	}
	c.startAll()
	c.awaitReady(c.nodes...)
	f := c.startTraffic("wrong", 2, 100, c.nodes...)
	c.wantStableTerm(f, c.nodes, func() {
		p.awaitLine("cluster " + c.nodes[0].status().ClusterID)
		eventually(t, func() string {
			if p.metricOr0("scribe_transport_refused_by_peer_total", `reason="cluster"`) == 0 {
				return "the foreign node counted no rejection"
			}
			return ""
		})
		for _, q := range c.nodes[1:] {
			line := q.awaitLine(q.status().ClusterID + ", node 1 to cluster ")
			t.Logf("node %d: %s", q.id, line)
		}
	})
	f.end()
}

// metricOr0 is like metric but returns 0 on error, for polling.
func (p *peer) metricOr0(name string, labels ...string) float64 {
	v, _ := p.metric(name, labels...)
	return v
}
