package cluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scribe-ledger/scribe/internal/cluster/discovery"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A lossyBroadcast is an unreliable broadcast domain on loopback. Each node has its own UDP port
// and receives only the datagrams forwarded from the others.
type lossyBroadcast struct {
	ports []*net.UDPAddr
	out   *net.UDPConn

	mu       sync.Mutex
	recorded [][]byte // every datagram sent by the nodes
}

func newLossyBroadcast(t *testing.T, nodes []*e2e.Peer) *lossyBroadcast {
	listen := func(ip net.IP) *net.UDPConn {
		conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: ip})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	a := &lossyBroadcast{out: listen(net.IPv4(127, 0, 0, 1))}
	var conns []*net.UDPConn
	for i, p := range nodes {
		conn := listen(net.IPv4(127, 255, 255, 255))
		raw, err := conn.SyscallConn()
		if err != nil {
			t.Fatal(err)
		}
		closed := raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEADDR, 1) })
		if err := errors.Join(closed, err); err != nil {
			t.Fatal(err)
		}
		conns, a.ports = append(conns, conn), append(a.ports, conn.LocalAddr().(*net.UDPAddr))
		p.OwnEnv = append(p.OwnEnv, fmt.Sprint("SCRIBE_DISCOVERY_PORT=", a.ports[i].Port))
	}
	for i, conn := range conns {
		go a.forward(conn, i)
	}
	return a
}

// forward drops 30% of a node's datagrams. Of the rest, it duplicates 30% and delays 30%.
func (a *lossyBroadcast) forward(conn *net.UDPConn, node int) {
	draw := rand.New(rand.NewPCG(uint64(node), 0))
	for {
		b := make([]byte, discovery.MaxDatagram)
		n, from, err := conn.ReadFromUDP(b)
		if err != nil {
			return
		}
		if from.Port != a.ports[node].Port {
			continue
		}
		a.mu.Lock()
		a.recorded = append(a.recorded, b[:n])
		a.mu.Unlock()
		for to := range a.ports {
			if to == node || draw.Float64() < 0.3 {
				continue
			}
			var late time.Duration
			if draw.Float64() < 0.3 {
				late = time.Duration(draw.IntN(1000)) * time.Millisecond
			}
			if time.AfterFunc(late, func() { a.send(to, b[:n]) }); draw.Float64() < 0.3 {
				time.AfterFunc(late, func() { a.send(to, b[:n]) })
			}
		}
	}
}

func (a *lossyBroadcast) send(to int, b []byte) { _, _ = a.out.WriteToUDP(b, a.ports[to]) }

func TestDiscoveryByBadBroadcast(t *testing.T) {
	t.Parallel()
	c := e2e.NewDiscoveryCluster(t, 4, expectThree)
	a, members, foreign := newLossyBroadcast(t, c.Nodes), c.Nodes[:3], c.Nodes[3]
	foreign.Start(foreignSecret)
	for _, p := range members {
		p.Start(sharedSecret)
	}
	c.AwaitOneLedger(3, members...)
	foreign.AwaitSeeking("1 of the 3")

	// A new node receives only replayed and invalid datagrams.
	for _, p := range c.Nodes {
		p.Kill()
	}
	p := members[0]
	p.Wipe()
	p.Start(sharedSecret)
	a.mu.Lock()
	tape := append(slices.Clone(a.recorded), []byte("rubbish"), make([]byte, 2000), []byte("SCRD\x09"),
		discovery.NewBeacons("another", p.Raft, rand.Uint64).Due(0, nil))
	a.mu.Unlock()
	const received = "scribe_discovery_datagrams_received_total"
	for _, result := range []string{"unconfirmed", "replayed", "other_secret", "other_name", "other_version", "malformed"} {
		e2e.Eventually(t, func() string {
			for _, i := range rand.Perm(len(tape)) {
				a.send(0, tape[i])
			}
			if n, err := p.Metric(received, `result="`+result+`"`); n == 0 {
				return fmt.Sprintf("no datagram counted as %s (%v)", result, err)
			}
			return ""
		})
	}
	if n := p.MustMetric(received, `result="accepted"`) + p.MustMetric("scribe_discovery_calls_total"); n != 0 {
		t.Errorf("%v datagrams were accepted or led to calls", n)
	}
	p.AwaitSeeking("1 of the 3")
}
