package node

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/identity"
	"github.com/scribe-ledger/scribe/member"
	"github.com/scribe-ledger/scribe/roster"
)

// upgraded has the nodes 1 to 9 tell that they run this program.
func (c *cluster) upgraded() {
	c.levels = make(map[uint64]uint16)
	for id := range uint64(9) {
		c.levels[id+1] = identity.Level
	}
}

// TestFreeIDs: nodes that ask at once, each through every member, get one id each.
func TestFreeIDs(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.introduced()
	ask := func(n *Node, instance uint64) *PendingChange {
		return n.BeginJoin(member.JoinRequest{Instance: instance, RaftAddr: raftAddr(instance)}, time.Time{})
	}
	c.levels = map[uint64]uint16{c.leader().opts.NodeID: roster.Level - 1}
	if err := c.changed(ask(c.follower(), 100)); err == nil || !strings.Contains(err.Error(), "set node.id") {
		t.Fatalf("with an old leader: %v", err)
	}
	c.upgraded()
	var asked []*PendingChange
	for i := range 12 {
		asked = append(asked, ask(c.nodes[i%3].node, uint64(100+i%4)))
	}
	for _, p := range asked {
		err := c.changed(p)
		if m, _ := c.leader().Probe().Members.Get(p.c.IDIn(p.c.members)); err != nil || m.Instance != p.c.Instance {
			t.Errorf("instance %d is told the id of %+v, %v", p.c.Instance, m, err)
		}
	}
	if all := idsOf(c.leader().Probe().Members.Members); !slices.Equal(all, []uint64{1, 2, 3, 4, 5, 6, 7}) {
		t.Errorf("members %v", all)
	}
}
