package regions

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/raft"
)

// After any faults and with any settings, leadership moves at most once per rank. With equal
// settings it ends in the best region that has a voter. The model checks each transfer's target.
func TestLeadershipConverges(t *testing.T) {
	region := rapid.SampledFrom([]string{"a", "b", "c"})
	list := rapid.SliceOfNDistinct(region, 0, 3, rapid.ID)
	rapid.Check(t, func(t *rapid.T) {
		preferred, differ := list.Draw(t, "preferred"), rapid.Bool().Draw(t, "differ")
		c := newCluster(t, preferred, rapid.SliceOfN(region, 3, 6).Draw(t, "regions")...)
		c.members.Members[2].Role = rapid.SampledFrom([]raft.MemberRole{raft.Voter, raft.Learner}).Draw(t, "role")
		for _, m := range c.members.Members {
			if differ {
				c.restart(m.ID, list.Draw(t, "own")...)
			}
		}
		for range rapid.IntRange(0, 20).Draw(t, "faults") {
			id, fault := rapid.Uint64Range(1, uint64(len(c.nodes))).Draw(t, "node"), rapid.IntRange(0, 5).Draw(t, "fault")
			if n := c.nodes[id]; id != c.leader {
				if n.cut, n.sick, n.lonely = fault == 0, fault == 1, fault == 2; fault == 3 && id != 3 {
					c.elect(id)
				}
			}
			c.run(beat * time.Duration(rapid.IntRange(1, 14).Draw(t, "ticks")))
		}
		for _, n := range c.nodes {
			n.cut, n.sick, n.lonely = false, false, false
		}
		c.transfers = nil
		if c.run((backoffFactor + 10) * returnAfter); len(c.transfers) > 3 {
			t.Fatalf("the lead went to %v", c.transfers)
		}
		for _, m := range c.members.Members {
			if !differ && m.Role == raft.Voter && rankOf(preferred, m.Region) < rankOf(preferred, c.members.Members[c.leader-1].Region) {
				t.Fatalf("node %d leads, and not %+v", c.leader, m)
			}
		}
	})
}

func TestTransferTarget(t *testing.T) {
	for name, x := range map[string]struct {
		given func(*cluster)
		want  []uint64 // transfers in the next 18 periods
	}{
		"the best region":                        {func(*cluster) {}, []uint64{3}},
		"the best, a little late":                {func(c *cluster) { c.nodes[3].cut = true; c.run(4 * beat); c.nodes[3].cut = false }, []uint64{3}},
		"the best drains":                        {func(c *cluster) { c.run(returnAfter - beat); c.nodes[3].Drain() }, []uint64{2}},
		"the best lags":                          {func(c *cluster) { c.run(beat); c.nodes[3].slow = true; c.write(1) }, []uint64{2}},
		"transfers fail":                         {func(c *cluster) { c.rejects = true }, []uint64{3, 3, 3, 3}},
		"an operator's choice":                   {func(c *cluster) { c.nodes[1].NoteRequestedTransfer(c.term); c.elect(2) }, nil},
		"which outlasts the asker":               {func(c *cluster) { c.nodes[1].NoteRequestedTransfer(c.term); c.elect(2); c.run(beat); c.restart(1) }, nil},
		"and ends":                               {func(c *cluster) { c.nodes[1].NoteRequestedTransfer(c.term); c.elect(2); c.run(3 * returnAfter) }, []uint64{3}},
		"or has failed":                          {func(c *cluster) { c.nodes[1].NoteRequestedTransfer(c.term); c.run(beat); c.elect(2) }, []uint64{3}},
		"a shutdown is not a requested transfer": {func(c *cluster) { c.nodes[1].Drain(); c.nodes[1].NoteRequestedTransfer(c.term); c.elect(2) }, []uint64{3}},
		"each prefers the next": {func(c *cluster) {
			c.restart(1, "b", "c", "a")
			c.restart(2, "a", "b", "c")
			c.restart(3, "c", "a", "b")
		}, nil},
	} {
		c := newCluster(t, []string{"a", "b"}, "c", "b", "a")
		x.given(c)
		if c.run(18 * returnAfter); !slices.Equal(c.transfers, x.want) {
			t.Errorf("%s: the lead went to %v, want %v", name, c.transfers, x.want)
		}
	}
}

func TestSuccessorIsInBestRegion(t *testing.T) {
	c := newCluster(t, []string{"a", "b"}, "a", "c", "b", "a")
	for _, want := range []uint64{4, 3, 0} {
		c.run(beat)
		if got := c.nodes[1].Successor(c.status(1)); got != want {
			t.Fatalf("node %d, want %d", got, want)
		} else if got != 0 {
			c.nodes[got].Drain()
		}
	}
}
