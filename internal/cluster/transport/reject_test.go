package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/raft"
)

// A logRecorder records log lines.
type logRecorder struct{ testkit.Output }

func (l *logRecorder) count(parts ...string) int {
	n := 0
line:
	for line := range strings.Lines(l.String()) {
		for _, p := range parts {
			if !strings.Contains(line, p) {
				continue line
			}
		}
		n++
	}
	return n
}

func (l *logRecorder) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

// TestRejections checks that an unacceptable node is rejected, counted and sent the reason, and
// that each side logs one line however often it retries.
func TestRejections(t *testing.T) {
	other := raft.ClusterID{9}
	for _, tc := range []struct {
		name       string
		acceptor   func(*Options)
		dialler    func(*Options)
		as         uint64 // the ID that node 1 uses for node 2
		want       verdictCode
		wantReason string
	}{
		{"other cluster", nil, func(o *Options) { o.Cluster = other }, 2, rejectedCluster,
			"node 2 belongs to cluster " + testCluster.String() + ", node 1 to cluster " + other.String()},
		{"other node", nil, nil, 3, rejectedTo, "this is node 2, not node 3"},
		{"own id", nil, func(o *Options) { o.ID = 2 }, 2, rejectedOwnID, ""},
		{"not admitted", func(o *Options) {
			o.Admit = func(id, instance uint64) error {
				if id != 1 || instance != 101 {
					return nil
				}
				return errors.New("its data was replaced; remove node 1 and join it anew")
			}
		}, nil, 2, rejectedAdmit, "its data was replaced; remove node 1 and join it anew"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var log1, log2 logRecorder
			var lastRejection atomic.Value // the reason reported to the rejected node
			reg1, reg2 := prometheus.NewRegistry(), prometheus.NewRegistry()
			b := start(t, 2, func(o *Options) {
				o.Logger, o.Registerer = log2.logger(), reg2
				if tc.acceptor != nil {
					tc.acceptor(o)
				}
			})
			a := start(t, 1, func(o *Options) {
				o.Logger, o.Registerer, o.BackoffMin, o.BackoffMax = log1.logger(), reg1, 1, time.Millisecond
				o.OnRejected = func(peer uint64, reason string) { lastRejection.Store(fmt.Sprint(peer, " ", reason)) }
				if tc.dialler != nil {
					tc.dialler(o)
				}
			})
			if tc.want == rejectedOwnID {
				// A transport never dials its own ID, so send the hello manually.
				p, err := greet(t, dialRaw(t, b.Addr().String()), hello{class: Messages, cluster: testCluster, from: 2, to: 2})
				if err != nil || p.gotReply.verdict != rejectedOwnID {
					t.Fatalf("%+v, %v", p, err)
				}
				testkit.Await(t, "it is counted", func() bool {
					return metric(t, reg2, "refused_total", "reason=own_id") == 1
				})
				return
			}
			a.SetPeers([]raft.Member{{ID: tc.as, RaftAddr: b.Addr().String()}})
			testkit.Await(t, "both sides count several attempts", func() bool {
				reason := "reason=" + tc.want.String()
				return metric(t, reg1, "refused_by_peer_total", reason) > 5 &&
					metric(t, reg2, "refused_total", reason) > 5
			})
			// A connection may be counted but not yet logged while later ones are counted.
			rejectedLines := func() int { return log1.count("peer rejected this node", b.Addr().String(), tc.wantReason) }
			rejectingLines := func() int { return log2.count("rejected a peer", "peer=1", tc.wantReason) }
			testkit.Await(t, "both sides log the rejection", func() bool { return rejectedLines() > 0 && rejectingLines() > 0 })
			if n := rejectedLines(); n != 1 {
				t.Errorf("the rejected side logged %d lines:\n%s", n, log1.String())
			}
			if n := rejectingLines(); n != 1 {
				t.Errorf("the rejecting side logged %d lines:\n%s", n, log2.String())
			}
			testkit.Await(t, "the status reports the rejection", func() bool {
				st := a.Peers()[0]
				return !st.Connected && strings.Contains(st.LastError, "rejected this node")
			})
			reportedReason, _ := lastRejection.Load().(string)
			if forWhoItIs := tc.want == rejectedAdmit || tc.want == rejectedCluster; forWhoItIs != (reportedReason != "") ||
				forWhoItIs && (!strings.HasPrefix(reportedReason, "2 ") || !strings.Contains(reportedReason, tc.wantReason)) {
				t.Errorf("reported rejection = %q", reportedReason)
			}
			if len(a.inbox)+len(b.inbox) > 0 {
				t.Error("something was delivered")
			}
		})
	}
}

// TestDialerValidatesReply checks that the dialer disconnects from a node with the wrong ID or
// cluster, or one that is not admitted.
func TestDialerValidatesReply(t *testing.T) {
	for _, tc := range []struct {
		name     string
		gotReply helloReply
		want     verdictCode
	}{
		{"another node", helloReply{cluster: testCluster, from: 3, to: 1}, rejectedTo},
		{"for another node", helloReply{cluster: testCluster, from: 2, to: 7}, rejectedTo},
		{"another cluster", helloReply{cluster: raft.ClusterID{8}, from: 2, to: 1}, rejectedCluster},
		{"not admitted", helloReply{cluster: testCluster, from: 2, to: 1, instance: 666}, rejectedAdmit},
	} {
		reg := prometheus.NewRegistry()
		l := listen(t)
		defer func() { _ = l.Close() }()
		n := start(t, 1, func(o *Options) {
			o.Registerer = reg
			o.BackoffMin, o.BackoffMax = time.Hour, time.Hour
			o.Admit = func(id, instance uint64) error {
				if instance == 666 {
					return errors.New("its data was replaced")
				}
				return nil
			}
		})
		n.SetPeers([]raft.Member{{ID: 2, RaftAddr: l.Addr().String()}})
		for range classes {
			conn, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			h, err := readHello(conn)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := conn.Write(tc.gotReply.append(nil, h.nonce)); err != nil {
				t.Fatal(err)
			}
			if n, err := conn.Read(make([]byte, 1)); n > 0 || (err != io.EOF && isTimeout(err)) {
				t.Errorf("%s: the connection stayed open: %v", tc.name, err)
			}
			_ = conn.Close()
		}
		testkit.Await(t, tc.name+" is counted", func() bool {
			return metric(t, reg, "refused_total", "reason="+tc.want.String()) == float64(len(classes))
		})
	}
}

// TestHostileBytes checks that any invalid input closes the connection, is counted and is not
// delivered.
func TestHostileBytes(t *testing.T) {
	reg := prometheus.NewRegistry()
	n := start(t, 1, func(o *Options) { o.Registerer, o.MaxFrameBytes = reg, 1<<20 })
	forged := heartbeat(3, 1, 0)
	elsewhere := heartbeat(2, 4, 0)
	foreign := heartbeat(2, 1, 0)
	foreign.ClusterID = raft.ClusterID{7}
	hugeTerm := heartbeat(2, 1, 0)
	hugeTerm.Term = 1<<64 - 2
	claim := func(p *rawPeer) []byte {
		h := make([]byte, frameHeader)
		binary.BigEndian.PutUint32(h, 1<<31)
		h[4] = byte(kindRequest)
		binary.BigEndian.PutUint64(h[24:], headerSum(p.out, h))
		return h
	}
	frames := func(f ...frame) func(*rawPeer) []byte {
		return func(p *rawPeer) []byte { return encode(t, p.out, f...) }
	}
	message := func(m raft.Message) func(*rawPeer) []byte {
		return frames(frame{kindMessage, raft.AppendMessage(nil, m)})
	}
	for _, tc := range []struct {
		name  string
		class Class
		bytes func(p *rawPeer) []byte
		want  badReason
	}{
		{"claims 2 GiB", Messages, claim, badLength},
		{"bulk among messages", Messages, frames(frame{kindBulk, []byte("x")}), badKind},
		{"a secret without TLS", Messages, frames(frame{kindSecret, []byte("x")}), badKind},
		{"a request in bulk", Bulk, frames(frame{kindRequest, []byte("x")}), badKind},
		{"a pong", Messages, frames(frame{kindPong, nil}), badKind},
		{"too much bulk", Bulk, frames(frame{kindBulk, make([]byte, MaxBulkBytes+1)}), badLength},
		{"not a message", Messages, frames(frame{kindMessage, make([]byte, 96)}), badMessage},
		{"an empty message", Messages, frames(frame{kindMessage, nil}), badMessage},
		{"from another node", Messages, message(forged), badSender},
		{"for another node", Messages, message(elsewhere), badSender},
		{"of another cluster", Messages, message(foreign), badSender},
		{"term near 2^64", Messages, message(hugeTerm), badMessage},
		{"of another connection", Messages, func(*rawPeer) []byte {
			return encode(t, newSalt(5, 5), frame{kindRequest, []byte("x")})
		}, badHeader},
		{"half a frame", Messages, func(p *rawPeer) []byte {
			return encode(t, p.out, frame{kindRequest, make([]byte, 5000)})[:3000]
		}, badTruncated},
		{"changed on the way", Messages, func(p *rawPeer) []byte {
			b := encode(t, p.out, frame{kindRequest, make([]byte, 5000)})
			b[3000] ^= 4
			return b
		}, badPayload},
	} {
		t.Run(tc.name, func(t *testing.T) {
			before := metric(t, reg, "bad_frames_total", "reason="+string(tc.want))
			p := join(t, n, 2, tc.class)
			_, err := p.Write(tc.bytes(p))
			// the connection is closed after the header
			if err != nil && !errors.Is(err, syscall.EPIPE) && !errors.Is(err, syscall.ECONNRESET) {
				t.Fatal(err)
			}
			if tc.want == badTruncated {
				// Half-close, because a full close with an unread pong would send a reset.
				if err := p.Conn.(*net.TCPConn).CloseWrite(); err != nil {
					t.Fatal(err)
				}
			}
			p.awaitEnd(t)
			testkit.Await(t, "it is counted", func() bool {
				return metric(t, reg, "bad_frames_total", "reason="+string(tc.want)) == before+1
			})
			if len(n.inbox) > 0 {
				t.Errorf("delivered: %+v", <-n.inbox)
			}
		})
	}
	// A valid peer is unaffected.
	p := join(t, n, 2, Messages)
	if _, err := p.Write(encode(t, p.out, frame{kindRequest, []byte("good")})); err != nil {
		t.Fatal(err)
	}
	if g := n.inbox.next(t); string(g.payload) != "good" {
		t.Errorf("got %+v", g)
	}
}

// TestReplayAcrossConnections checks that a frame from one connection is rejected on another,
// otherwise identical one.
func TestReplayAcrossConnections(t *testing.T) {
	n := start(t, 1, nil)
	p := join(t, n, 2, Messages)
	b := encode(t, p.out, frame{kindRequest, []byte("once")})
	if _, err := p.Write(b); err != nil {
		t.Fatal(err)
	}
	n.inbox.next(t)
	again := join(t, n, 2, Messages) // the same hello, byte for byte
	if _, err := again.Write(b); err != nil {
		t.Fatal(err)
	}
	again.awaitEnd(t)
	if len(n.inbox) > 0 {
		t.Fatalf("delivered again: %+v", <-n.inbox)
	}
}

// TestFloodOfSilentConnections checks that silent connections neither lock out a member nor stay
// open.
func TestFloodOfSilentConnections(t *testing.T) {
	reg := prometheus.NewRegistry()
	const most = 6
	n := start(t, 1, func(o *Options) {
		o.Registerer, o.MaxConnections, o.HandshakeTimeout = reg, most, time.Minute
	})
	var silent []net.Conn
	for range 5 * most {
		silent = append(silent, dialRaw(t, n.Addr().String()))
	}
	p := join(t, n, 2, Messages)
	if _, err := p.Write(encode(t, p.out, frame{kindRequest, []byte("x")})); err != nil {
		t.Fatal(err)
	}
	n.inbox.next(t)
	testkit.Await(t, "all but the newest have given way", func() bool {
		return metric(t, reg, "refused_total", "reason=connections") == 5*most+1-most
	})
	if got := n.inboundCount(); got > most {
		t.Errorf("%d connections are open, at most %d", got, most)
	}
	// Connections that sent a hello are never evicted, so a new one is closed.
	for _, c := range silent {
		_ = c.Close()
	}
	testkit.Await(t, "the silent ones are gone", func() bool { return n.inboundCount() == 1 })
	for id := uint64(3); id < 2+most; id++ {
		join(t, n, id, Messages)
	}
	late := rawPeer{Conn: dialRaw(t, n.Addr().String())}
	late.awaitEnd(t)
	if _, err := p.Write(encode(t, p.out, frame{kindRequest, nil}, frame{kindRequest, []byte("y")})[frameHeader:]); err != nil {
		t.Fatal(err)
	}
	if g := n.inbox.next(t); string(g.payload) != "y" {
		t.Errorf("got %+v", g)
	}
}

// TestPendingHellosHaveTheirOwnLimit checks that silent connections use few file descriptors and
// that members do not count toward that limit.
func TestPendingHellosHaveTheirOwnLimit(t *testing.T) {
	n := start(t, 1, func(o *Options) { o.MaxPendingHellos, o.HandshakeTimeout = 2, time.Hour })
	for id := uint64(2); id < 5; id++ {
		join(t, n, id, Messages)
	}
	var silent []rawPeer
	for range 10 {
		silent = append(silent, rawPeer{Conn: dialRaw(t, n.Addr().String())})
	}
	for _, p := range silent[:8] {
		p.awaitEnd(t)
	}
	testkit.Await(t, "three members and two silent connections are left", func() bool { return n.inboundCount() == 5 })
}

// TestSlowHello checks that a connection that trickles its hello is closed.
func TestSlowHello(t *testing.T) {
	reg := prometheus.NewRegistry()
	n := start(t, 1, func(o *Options) { o.Registerer, o.HandshakeTimeout = reg, 50*time.Millisecond })
	p := rawPeer{Conn: dialRaw(t, n.Addr().String())}
	b := hello{class: Messages, cluster: testCluster, from: 2, to: 1}.append(nil)
	for i := range b[:len(b)-1] {
		if _, err := p.Write(b[i : i+1]); err != nil {
			break // closed by the node, as expected
		}
		if i%8 == 7 {
			time.Sleep(10 * time.Millisecond) // the slowness under test
		}
	}
	p.awaitEnd(t)
	testkit.Await(t, "it is counted", func() bool { return metric(t, reg, "refused_total", "reason=slow") == 1 })
}

// TestUnknownPeersCannotFillTheLog checks that log lines about unknown peers are limited and do not
// suppress lines about members.
func TestUnknownPeersCannotFillTheLog(t *testing.T) {
	var log logRecorder
	n := start(t, 1, func(o *Options) { o.Logger, o.BackoffMin, o.BackoffMax = log.logger(), time.Hour, time.Hour })
	for id := uint64(2); id < 2*quietKeys; id++ {
		p, err := greet(t, dialRaw(t, n.Addr().String()), hello{class: Messages, cluster: raft.ClusterID{9}, from: id, to: 1})
		if err != nil || p.gotReply.verdict != rejectedCluster {
			t.Fatalf("%+v, %v", p, err)
		}
		_ = p.Close()
	}
	if got := log.count("rejected a peer"); got == 0 || got+int(n.inboundLog.Suppressed()) != quietKeys {
		t.Errorf("%d lines and %d suppressed, want %d in total", got, n.inboundLog.Suppressed(), quietKeys)
	}
	n.SetPeers([]raft.Member{{ID: 2}})
	testkit.Await(t, "a peer out of reach is logged", func() bool { return log.count("cannot reach peer", "class=messages") == 1 })
}
