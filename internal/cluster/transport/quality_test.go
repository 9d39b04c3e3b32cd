package transport

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/raft"
)

func (n *testNode) in(region string, role raft.MemberRole) raft.Member {
	return raft.Member{ID: n.id, Role: role, RaftAddr: n.Addr().String(), Region: region}
}

func TestLinkQuality(t *testing.T) {
	const delay = 30 * time.Millisecond
	reg := prometheus.NewRegistry()
	a := start(t, 1, func(o *Options) {
		o.Registerer, o.Keepalive, o.Dial = reg, 10*time.Millisecond, (&simLink{rate: 1 << 30, delay: delay}).dial
	})
	b, near := start(t, 2, nil), start(t, 3, nil)
	a.SetPeers([]raft.Member{b.in("us", raft.Learner), near.in("", raft.Learner)})
	testkit.Await(t, "several echoes, and bytes of both peers", func() bool {
		q := a.Links()
		return q[0].Variation > 0 && q[0].ReceivedBytes > 0 && q[1].ReceivedBytes > 0
	})
	if q := a.Links(); q[0].RoundTrip < delay || q[0].SentBytes == 0 || q[0].Region != "us" || q[1].RoundTrip != 0 {
		t.Errorf("links over a line of %v, the second to a peer without a region: %+v", delay, q)
	}
	if got := metric(t, reg, "link_round_trip_seconds", "peer_region=us"); !(got >= delay.Seconds()) {
		t.Errorf("the metric has a round trip of %v s", got)
	}
	closeAll(b)
	testkit.Await(t, "the end is counted", func() bool {
		q := a.Links()[0]
		return !q.Connected && q.RoundTrip == 0 && metric(t, reg, "link_broken_total", "peer=2") > 0
	})
}

func TestRoundTripIsSmoothed(t *testing.T) {
	var r roundTrip
	for _, sample := range []time.Duration{800, 1600, 100} {
		r.add(sample)
	}
	if want := (roundTrip{mean: 800, variation: 350}); r != want {
		t.Errorf("got %+v, want %+v", r, want)
	}
}
