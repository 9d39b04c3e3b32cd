package transport

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/raft"
)

// TestReplacedMachineIsDisconnected moves a member's ID to a new machine while the old one is still
// connected. Frames must then be exchanged only with the new machine.
func TestReplacedMachineIsDisconnected(t *testing.T) {
	var replaced atomic.Bool
	a := start(t, 1, func(o *Options) {
		o.Admit = func(id, instance uint64) error {
			if replaced.Load() && instance == 102 {
				return errors.New("node 2 was removed from the cluster")
			}
			return nil
		}
	})
	old := start(t, 2, nil)
	introduce(a, old)
	a.Send(heartbeat(1, 2, 1))
	old.inbox.next(t)
	old.Send(heartbeat(2, 1, 1))
	a.inbox.next(t)

	fresh := start(t, 2, func(o *Options) { o.Instance = 202 })
	replaced.Store(true)
	a.SetPeers([]raft.Member{{ID: 2, RaftAddr: fresh.Addr().String(), Role: raft.Joining}})
	testkit.Await(t, "the new machine is reached", func() bool { return fresh.inboundCount() == len(classes) && a.Peers()[0].Connected })
	a.Send(heartbeat(1, 2, 2))
	fresh.inbox.next(t)
	testkit.Await(t, "the old node is rejected", func() bool { return !old.Peers()[0].Connected })
	fresh.SetPeers([]raft.Member{{ID: 1, RaftAddr: a.Addr().String()}})
	fresh.Send(heartbeat(2, 1, 3))
	if g := a.inbox.next(t); g.message.Context != 3 {
		t.Errorf("%+v arrives", g.message)
	}
}

func TestMachineReplacedDuringAHandshakeIsDisconnected(t *testing.T) {
	var replaced atomic.Bool
	var waiting atomic.Int32
	proceed := make(chan struct{})
	a := start(t, 1, func(o *Options) {
		o.Admit = func(_, instance uint64) error {
			switch {
			case instance != 102:
				return nil
			case replaced.Load():
				return errors.New("node 2 was removed from the cluster")
			}
			waiting.Add(1)
			<-proceed // The old machine is admitted, but its connection is not registered yet.
			return nil
		}
	})
	old := start(t, 2, nil)
	fresh := start(t, 2, func(o *Options) { o.Instance = 202 })
	a.SetPeers([]raft.Member{{ID: 2, RaftAddr: old.Addr().String()}})
	testkit.Await(t, "all connections are being admitted", func() bool { return int(waiting.Load()) >= len(classes) })
	replaced.Store(true)
	a.SetPeers([]raft.Member{{ID: 2, RaftAddr: fresh.Addr().String(), Role: raft.Joining}})
	close(proceed)
	testkit.Await(t, "the new machine is reached", func() bool { return fresh.inboundCount() == len(classes) })
}
