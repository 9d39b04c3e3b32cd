package main

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/transport"
	"github.com/scribe-ledger/scribe/raft"
)

// A new directory does not bootstrap alone once a member of an existing cluster contacts it.
func TestNoBootstrapWhenMemberCalls(t *testing.T) {
	f := bootstrapper{self: bootstrap.InitialMember{NodeID: 1, RaftAddr: "a:1"}, triggers: map[uint64]probeTriggers{},
		responses: map[uint64]bootstrap.Response{}, addrs: map[uint64]string{}, probeErrs: map[uint64]error{},
		store: watchStore(node.Options{}, false)}
	from := bootstrap.InitialMember{NodeID: 7, RaftAddr: "b:1"}
	f.handleProbeResult(probeResult{peer: from, presence: transport.Presence{ID: 7, Instance: 70, Cluster: raft.ClusterID{1}, Bootstrapping: true}})
	if step, _, err := f.nextStep(); !step.Begin || err != nil {
		t.Errorf("another bootstrapping node: %+v, %v", step, err)
	}
	f.handleProbeResult(probeResult{peer: from, presence: transport.Presence{ID: 7, Instance: 70, Cluster: raft.ClusterID{1}}})
	if step, v, err := f.nextStep(); step.Begin || v.Action != bootstrap.Join || f.member.NodeID != 7 || err != nil {
		t.Errorf("a member: %+v, %v", step, err)
	}
}

// quietListener never accepts a connection.
type quietListener struct{ net.Listener }

func (quietListener) Accept() (net.Conn, error) { return nil, net.ErrClosed }

// Two initial members that wait for a third trigger each other's probes, but must not do so in a
// tight loop.
func TestMutualProbesAreRateLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		p := probeTriggers{make(chan struct{}, 1), make(chan struct{}, 1)}
		const most = 100
		asked := 0
		f := bootstrapper{results: make(chan probeResult), lobby: transport.OpenLobby(transport.LobbyOptions{ID: 1, Listener: quietListener{},
			Dial: func(context.Context, string) (net.Conn, error) {
				if asked++; asked > most {
					cancel()
				}
				trySignal(p.called) // the peer probes in return
				return nil, errors.New("nobody there")
			}})}
		ended := make(chan struct{})
		go func() {
			f.probeLoop(ctx, bootstrap.InitialMember{NodeID: 2}, p)
			close(ended)
		}()
		over := time.After(10 * time.Second)
		for running := true; running; {
			select {
			case <-f.results:
			case <-over:
				running = false
			case <-ctx.Done():
				t.Errorf("%d probes in less than 10 s", most)
				running = false
			}
		}
		cancel()
		<-ended
		if asked < 20 {
			t.Errorf("%d probes in 10 s", asked)
		}
	})
}
