package transport

import (
	"bytes"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/raft"
)

func (n *testNode) awaitStreams(t *testing.T) {
	for _, p := range n.peerTable() {
		for _, s := range p.streams {
			testkit.Await(t, "a connection of each class", s.isConnected)
		}
	}
}

func appendFor(to uint64, data []byte) raft.Message {
	return raft.Message{Kind: raft.MsgAppend, ClusterID: testCluster, From: 1, To: to, Term: 1,
		Entries: []raft.Entry{{Index: 1, Term: 1, Kind: raft.EntryNormal, Data: data}}}
}

// TestCompressionConditions sends appends that are each too small to compress alone, on connections
// opened before the peer's region was known.
func TestCompressionConditions(t *testing.T) {
	for name, c := range map[string]struct {
		region        string
		compress, got bool
	}{
		"another region": {"us", true, true}, "switched off": {"us", false, false},
		"the same region": {"eu", true, false}, "no region": {"", true, false},
	} {
		t.Run(name, func(t *testing.T) {
			a := start(t, 1, func(o *Options) { o.Regions = Regions{Own: "eu", Compress: c.compress} })
			b := start(t, 2, nil)
			introduce(a, b)
			a.awaitStreams(t)
			a.SetPeers([]raft.Member{b.in(c.region, raft.Learner)})
			var values uint64
			for i := range 100 {
				a.Send(appendFor(2, order(i)))
				if g := b.inbox.next(t); !bytes.Equal(g.message.Entries[0].Data, order(i)) {
					t.Fatalf("got %+v", g)
				}
				values += uint64(len(order(i)))
			}
			if wire := b.receivedCounts(source{1, Entries}).bytes.Load(); wire < values/2 != c.got {
				t.Errorf("%d bytes of values took %d", values, wire)
			}
		})
	}
}

func TestSecretsAreNotCompressed(t *testing.T) {
	ca := newAuthority(t)
	secure := func(o *Options) {
		o.TLS, o.VerifyPeer, o.Regions = ca.config(t, o.ID), verifyName, Regions{Own: "eu", Compress: true}
	}
	a, b := start(t, 1, secure), start(t, 2, secure)
	a.SetPeers([]raft.Member{b.in("us", raft.Learner)})
	a.awaitStreams(t)
	secret := randomBytes(MaxSecretBytes, 1)
	// Neither a repeated secret nor a correct guess of it compresses, but a repeated guess does.
	for i, send := range []func(uint64, []byte) bool{a.SendSecret, a.SendSecret, a.SendRequest, a.SendRequest} {
		wire := &b.receivedCounts(source{1, Messages}).bytes
		before := wire.Load()
		if !send(2, secret) || !bytes.Equal(b.inbox.next(t).payload, secret) {
			t.Fatalf("frame %d does not arrive", i)
		}
		if took := wire.Load() - before; took < MaxSecretBytes != (i == 3) {
			t.Errorf("frame %d took %d bytes", i, took)
		}
	}
}

// TestRateLimitDelaysOnlyLearners uses a limit under which no delayed payload would arrive within
// minutes.
func TestRateLimitDelaysOnlyLearners(t *testing.T) {
	a := start(t, 1, func(o *Options) { o.Regions = Regions{Own: "eu", BytesPerSecond: 200} })
	replica, voter, near, other := start(t, 2, nil), start(t, 3, nil), start(t, 4, nil), start(t, 5, nil)
	members := []raft.Member{replica.in("us", raft.Learner), voter.in("us", raft.Voter), near.in("eu", raft.Learner), other.in("ap", raft.Learner)}
	a.SetPeers(members)
	a.awaitStreams(t)
	if m := a.peerTable(); m[2].placement().meter != m[3].placement().meter || m[2].placement().meter == m[5].placement().meter {
		t.Error("there is not one meter for each region")
	}
	data := make([]byte, 60<<10)
	for _, n := range []*testNode{replica, voter, near} {
		a.Send(appendFor(n.id, data))
		a.SendBulk(n.id, data)
	}
	a.SendRequest(2, data)
	a.Send(heartbeat(1, 2, 7))
	for _, n := range []*testNode{voter, voter, near, near, replica} {
		n.inbox.next(t)
	}
	if g := replica.inbox.next(t); g.message.Kind != raft.MsgHeartbeat || len(replica.inbox) > 0 || a.Links()[1].ExcessBytes == 0 {
		t.Errorf("the replica got a frame of kind %d and %d more; links: %+v", g.kind, len(replica.inbox), a.Links())
	}
	testkit.Await(t, "the wait is counted", func() bool { return a.Links()[0].Throttled > 0 })
	members[0].Role = raft.Voter
	a.SetPeers(members)
	replica.inbox.next(t)
	replica.inbox.next(t)
}

// TestThrottlingDoesNotTimeOut uses a limit under which one chunk takes longer than IdleTimeout.
func TestThrottlingDoesNotTimeOut(t *testing.T) {
	t.Parallel()
	const rate = 15 << 10
	a := start(t, 1, func(o *Options) { o.Regions = Regions{Own: "eu", Compress: true, BytesPerSecond: rate} })
	b := start(t, 2, nil)
	a.SetPeers([]raft.Member{b.in("us", raft.Learner)})
	data := randomBytes(4*rate, 1)
	began := time.Now()
	a.SendBulk(2, data)
	if g := b.inbox.next(t); !bytes.Equal(g.payload, data) || time.Since(began) < a.o.IdleTimeout {
		t.Errorf("%d bytes arrived after %v", len(g.payload), time.Since(began))
	}
}

// TestMeterBoundsEveryWait checks that waits stay short despite a flood of undelayed traffic and
// the maximum number of connections.
func TestMeterBoundsEveryWait(t *testing.T) {
	m, now := newMeter(1_000_000, 500*time.Millisecond), time.Unix(1, 0)
	if excess := m.chargeNow(now, 100_000_000); excess != 99_500_000 {
		t.Errorf("the excess is %d bytes", excess)
	}
	for i := range 2 * raft.MaxMembers {
		if wait, want := m.reserveSlice(now, m.sliceBytes), time.Duration(450+10*i)*time.Millisecond; wait != want {
			t.Fatalf("connection %d waits %v, want %v", i, wait, want)
		}
	}
}
