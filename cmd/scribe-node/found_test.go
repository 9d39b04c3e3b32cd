package main

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/transport"
	"github.com/scribe-ledger/scribe/raft"
)

// TestKnownElsewhere: a new directory founds nothing alone once a member of a cluster looks for its node.
func TestKnownElsewhere(t *testing.T) {
	f := founder{self: bootstrap.Founder{NodeID: 1, RaftAddr: "a:1"}, asking: map[uint64]prompts{},
		heard: map[uint64]bootstrap.Answer{}, at: map[uint64]string{}, trouble: map[uint64]error{}}
	from := bootstrap.Founder{NodeID: 7, RaftAddr: "b:1"}
	f.hear(answered{by: from, is: transport.Presence{ID: 7, Instance: 70, Cluster: raft.ClusterID{1}, Founding: true}})
	if step, err := f.next(); step.Member != 0 || err != nil {
		t.Errorf("another that founds: %+v, %v", step, err)
	}
	f.hear(answered{by: from, is: transport.Presence{ID: 7, Instance: 70, Cluster: raft.ClusterID{1}}})
	if step, err := f.next(); step.Member != 7 || err != nil {
		t.Errorf("a member: %+v, %v", step, err)
	}
}

// quietListener is one that nobody calls.
type quietListener struct{ net.Listener }

func (quietListener) Accept() (net.Conn, error) { return nil, net.ErrClosed }

// TestFoundersPause: two founders that wait for a third ask each other, and each question is an occasion for the next one.
func TestFoundersPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		p := prompts{make(chan struct{}, 1), make(chan struct{}, 1)}
		const most = 100
		asked := 0
		f := founder{answers: make(chan answered), lobby: transport.OpenLobby(transport.LobbyOptions{ID: 1, Listener: quietListener{},
			Dial: func(context.Context, string) (net.Conn, error) {
				if asked++; asked > most {
					cancel()
				}
				prompt(p.called) // the other one was asked, and asks back
				return nil, errors.New("nobody there")
			}})}
		ended := make(chan struct{})
		go func() {
			f.keepAsking(ctx, bootstrap.Founder{NodeID: 2}, p)
			close(ended)
		}()
		over := time.After(10 * time.Second)
		for running := true; running; {
			select {
			case <-f.answers:
			case <-over:
				running = false
			case <-ctx.Done():
				t.Errorf("%d questions in less than 10 s", most)
				running = false
			}
		}
		cancel()
		<-ended
		if asked < 20 {
			t.Errorf("%d questions in 10 s", asked)
		}
	})
}
