package transport

import (
	"context"
	"net"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/raft"
)

func lobbyOf(t *testing.T, id uint64, received chan Presence) *Lobby {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	o := LobbyOptions{ID: id, Instance: 10 * id, Cluster: raft.ClusterID{9}, Listener: listener, Advertise: listener.Addr().String()}
	if received != nil {
		o.OnContact = func(p Presence) { received <- p }
	}
	l := OpenLobby(o)
	t.Cleanup(func() { listener.Close() })
	return l
}

// TestLobby checks that bootstrapping nodes learn each other's identity, and that the listener
// stays usable after the lobby closes.
func TestLobby(t *testing.T) {
	received := make(chan Presence, 8)
	a, b := lobbyOf(t, 1, received), lobbyOf(t, 2, nil)
	for _, agreed := range []string{"", strings.Repeat("x", MaxAgreed)} {
		a.SetAgreed(agreed)
		got, err := b.Query(t.Context(), 1, a.o.Advertise)
		if want := (Presence{ID: 1, Instance: 10, Cluster: raft.ClusterID{9}, Bootstrapping: true, Agreed: agreed}); err != nil || got != want {
			t.Errorf("%+v, %v; want %+v", got, err, want)
		}
		if got, want := <-received, (Presence{ID: 2, Instance: 20, Addr: b.o.Advertise}); got != want {
			t.Errorf("presence = %+v, want %+v", got, want)
		}
	}
	if _, err := b.Query(t.Context(), 3, a.o.Advertise); err == nil || !strings.Contains(err.Error(), "node 1") {
		t.Errorf("asked for another node: %v", err)
	}
	if err := a.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := b.Query(context.Background(), 1, a.o.Advertise); err == nil {
		t.Error("a closed lobby responded")
	}
	again := OpenLobby(a.o)
	if _, err := b.Query(t.Context(), 1, a.o.Advertise); err != nil {
		t.Errorf("on the same listener: %v", err)
	}
	for _, l := range []*Lobby{again, b} {
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	}
}

// TestLobbyWithMember checks that a bootstrapping node and a cluster member identify each other,
// whichever dials.
func TestLobbyWithMember(t *testing.T) {
	received := make(chan Presence, 64)
	l := lobbyOf(t, 1, received)
	defer l.Close()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	rejections := make(chan string, 64)
	member, err := New(Options{ID: 2, Cluster: raft.ClusterID{7}, Instance: 20, Listener: listener, Handler: ignore{},
		OnRejected: func(_ uint64, reason string) { rejections <- reason }})
	if err != nil {
		t.Fatal(err)
	}
	defer member.Close()
	got, err := l.Query(t.Context(), 2, listener.Addr().String())
	if want := (Presence{ID: 2, Instance: 20, Cluster: raft.ClusterID{7}}); err != nil || got != want {
		t.Errorf("%+v, %v; want %+v", got, err, want)
	}
	member.SetPeers([]raft.Member{{ID: 1, RaftAddr: l.o.Advertise}})
	if got, want := <-received, (Presence{ID: 2, Instance: 20, Cluster: raft.ClusterID{7}, Addr: listener.Addr().String()}); got != want {
		t.Errorf("presence = %+v, want %+v", got, want)
	}
	<-received // it got a reply and is retrying
	select {
	case reason := <-rejections:
		t.Errorf("a bootstrapping node's reply was reported as a rejection: %s", reason)
	default:
	}
}

type ignore struct{}

func (ignore) Receive(raft.Message)          {}
func (ignore) ReceiveRequest(uint64, []byte) {}
func (ignore) ReceiveBulk(uint64, []byte)    {}
