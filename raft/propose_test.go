package raft

import (
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestProposeNoop(t *testing.T) {
	c := newTimedCluster(t, 3, 1)
	leader, follower := c.leader(), c.followers()[0]
	if _, err := follower.core.ProposeNoop(); !errors.Is(err, ErrNotLeader) {
		t.Errorf("on a follower: %v", err)
	}
	at, err := leader.core.ProposeNoop()
	testkit.NoError(t, err)
	c.await("the no-op", roundMillis, func() bool { return follower.lastDispatched() == at.Index })
	if e := follower.log[len(follower.log)-1]; e.Kind != EntryNoop || e.Term != at.Term {
		t.Errorf("committed %+v", e)
	}
	testkit.NoError(t, leader.core.Transfer(follower.cfg.ID))
	if _, err := leader.core.ProposeNoop(); !errors.Is(err, ErrOverloaded) {
		t.Errorf("during a transfer: %v", err)
	}
}
