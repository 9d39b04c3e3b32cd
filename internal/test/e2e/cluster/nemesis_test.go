package cluster

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A nemesis injects faults.
type nemesis struct {
	c     *e2e.Cluster
	t     *testing.T
	rnd   *rand.Rand
	count map[string]int

	reading       sync.WaitGroup // reads at paused nodes
	queued, fresh atomic.Int64
}

// A fault is one kind of failure. inject may return with the fault still active; the caller heals
// it.
type fault struct {
	name   string
	inject func(n *nemesis)
}

// mandatoryFaults is the number of faults that come first in every run.
const mandatoryFaults = 3

var faults = []fault{
	{"kill leader", func(n *nemesis) { n.c.Leader().Kill(); n.hold(700*time.Millisecond, 1200*time.Millisecond) }},
	{"pause leader", (*nemesis).pauseLeader},
	{"stall leader's links", func(n *nemesis) { n.isolate(n.c.Leader(), e2e.Condition{Stalled: true}, time.Second) }},
	{"kill follower", func(n *nemesis) { n.follower().Kill(); n.hold(300*time.Millisecond, time.Second) }},
	{"kill all", func(n *nemesis) {
		for _, p := range n.c.Nodes {
			p.Kill()
		}
	}},
	{"kill two", func(n *nemesis) {
		n.c.Leader().Kill()
		n.c.RunningNodes()[n.rnd.IntN(2)].Kill()
		n.hold(100*time.Millisecond, 500*time.Millisecond)
	}},
	{"pause follower", func(n *nemesis) {
		p := n.follower()
		p.Signal(syscall.SIGSTOP)
		n.hold(500*time.Millisecond, 2*time.Second)
		p.Signal(syscall.SIGCONT)
	}},
	{"cut leader's links", func(n *nemesis) { n.isolate(n.c.Leader(), e2e.Condition{Cut: true}, time.Second) }},
	{"cut follower's links", func(n *nemesis) { n.isolate(n.follower(), e2e.Condition{Cut: true}, time.Second) }},
	{"stall leader's inbound links", func(n *nemesis) {
		leader := n.c.Leader()
		for _, p := range n.c.Except(leader) {
			n.c.Links.Set(p, leader, e2e.Condition{Stalled: true})
		}
		n.hold(time.Second, 2*time.Second)
	}},
	{"stall follower's inbound links", func(n *nemesis) {
		p := n.follower()
		for _, q := range n.c.Except(p) {
			n.c.Links.Set(q, p, e2e.Condition{Stalled: true})
		}
		n.hold(time.Second, 2*time.Second)
	}},
	{"one link cut", func(n *nemesis) {
		leader := n.c.Leader()
		n.c.Links.SetBetween([]*e2e.Peer{leader}, []*e2e.Peer{n.follower()}, e2e.Condition{Cut: true})
		n.hold(time.Second, 2*time.Second)
	}},
	{"slow links", func(n *nemesis) {
		for _, p := range n.c.Nodes {
			n.c.Links.SetBetween([]*e2e.Peer{p}, n.c.Except(p), e2e.Condition{Delay: time.Duration(n.rnd.Int64N(int64(60 * time.Millisecond)))})
		}
		n.hold(time.Second, 2*time.Second)
	}},
	{"flapping link", func(n *nemesis) {
		p := n.follower()
		for range 5 {
			n.c.Links.SetBetween([]*e2e.Peer{p}, n.c.Except(p), e2e.Condition{Cut: n.rnd.IntN(2) == 0, Stalled: true})
			n.hold(20*time.Millisecond, 300*time.Millisecond)
			n.c.Links.Heal()
			n.hold(20*time.Millisecond, 300*time.Millisecond)
		}
	}},
}

func (n *nemesis) follower() *e2e.Peer {
	n.t.Helper()
	others := n.c.Except(n.c.Leader())
	return others[n.rnd.IntN(len(others))]
}

func (n *nemesis) isolate(p *e2e.Peer, how e2e.Condition, least time.Duration) {
	n.c.Links.SetBetween([]*e2e.Peer{p}, n.c.Except(p), how)
	n.hold(least, least+500*time.Millisecond)
}

// pauseLeader suspends the leader until the others have committed a write without it, queues reads
// on it and resumes it. It still believes that it is the leader, but must not serve any of the
// reads from stale state.
func (n *nemesis) pauseLeader() {
	leader := n.c.Leader()
	others := n.c.Except(leader)
	key := fmt.Sprintf("pause/%d", n.count["pause leader"])
	client := e2e.NewHTTPClient(n.t)
	write := func(value string, nodes ...*e2e.Peer) {
		e2e.Eventually(n.t, func() string {
			a, v, err := nodes[0].Attempt(client, attemptTimeout, "PUT", "/v1/kv/"+key, []byte(value))
			nodes = append(nodes[1:], nodes[0])
			if v != e2e.Definite || a.Status != 201 {
				return fmt.Sprintf("write %s: %+v, %v", value, a, err)
			}
			return ""
		})
	}
	write("old", leader)
	leader.Signal(syscall.SIGSTOP)
	write("new", others...)
	var sent sync.WaitGroup
	for range 32 {
		sent.Add(1)
		n.reading.Go(func() { n.readQueued(leader, key, sync.OnceFunc(sent.Done)) })
	}
	sent.Wait()
	leader.Signal(syscall.SIGCONT)
}

// readQueued sends a read to a paused node and calls sent once the request is written.
func (n *nemesis) readQueued(p *e2e.Peer, key string, sent func()) {
	defer sent()
	ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
	defer cancel()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { sent() }})
	req, err := http.NewRequestWithContext(ctx, "GET", "http://"+p.Addr+"/v1/kv/"+key, nil)
	if err != nil {
		n.t.Error(err)
		return
	}
	n.queued.Add(1)
	resp, err := e2e.QuickClient.Transport.RoundTrip(req)
	if err != nil {
		return // no response is acceptable
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	switch {
	case err != nil, resp.StatusCode == 503, resp.StatusCode == 504:
	case resp.StatusCode == 200 && string(body) == "new":
		n.fresh.Add(1)
	default:
		n.t.Errorf("former leader %d returned %d %.200q to a read sent after a newer write",
			p.ID, resp.StatusCode, body)
	}
}
