package regions

import (
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	beat        = 500 * time.Millisecond
	returnAfter = 3 * time.Second
)

type failer interface{ Fatalf(string, ...any) }

// cluster runs monitors on a model of raft in which transfers succeed immediately. Node 1 leads
// first.
type cluster struct {
	t                    failer
	members              raft.Membership
	nodes                map[uint64]*machine
	now                  time.Duration
	leader, term, commit uint64
	rejects              bool // transfers fail
	transfers            []uint64
}

type machine struct {
	*Monitor
	cut, sick, slow, lonely bool
	match, matchTerm        uint64
	good                    time.Duration // how long it has been neither cut, sick nor lonely
	logged                  []string
}

func newCluster(t failer, preferred []string, regions ...string) *cluster {
	c := &cluster{t: t, nodes: map[uint64]*machine{}, leader: 1, term: 1}
	for i, region := range regions {
		id := uint64(i + 1)
		c.members.Members = append(c.members.Members, raft.Member{ID: id, Instance: id, Role: raft.Voter, Region: region})
		c.nodes[id] = &machine{}
		c.restart(id, preferred...)
	}
	c.write(0)
	return c
}

func (c *cluster) restart(id uint64, preferred ...string) {
	c.nodes[id].Monitor = New(Options{Preferred: preferred, ReturnAfter: returnAfter}, beat)
}

func (c *cluster) elect(id uint64) { c.leader, c.term = id, c.term+1 }

func (c *cluster) write(bytes int) {
	c.commit++
	for _, n := range c.nodes {
		if !n.cut {
			n.Committed([]raft.Entry{{Index: c.commit, Data: make([]byte, bytes)}}, c.now)
		}
	}
}

func (c *cluster) status(id uint64) *raft.Status {
	st := &raft.Status{ID: id, Term: c.term, Leader: c.leader, Members: c.members, Commit: c.commit, Applied: c.commit, Last: c.commit}
	if id != c.leader {
		return st
	}
	st.Role = raft.Leader
	for _, m := range c.members.Members {
		n := c.nodes[m.ID]
		if !n.cut && !n.slow {
			n.match, n.matchTerm = c.commit, c.term
		}
		if p := (raft.PeerStatus{ID: m.ID, Active: !n.cut}); m.ID != id {
			if n.matchTerm == c.term {
				p.Match = n.match
			}
			st.Peers = append(st.Peers, p)
		}
	}
	return st
}

func (c *cluster) run(d time.Duration) {
	for end := c.now + d; c.now < end; {
		c.now += beat
		for _, m := range c.members.Members {
			if m.ID != c.leader {
				c.tick(m.ID)
			}
		}
		c.tick(c.leader)
	}
}

func (c *cluster) tick(id uint64) {
	n := c.nodes[id]
	if n.good += beat; n.cut || n.sick || n.lonely {
		n.good = 0
	}
	self := Self{Healthy: !n.sick, Checkpoint: Checkpoint{Seen: true, Size: 1, Age: c.now}}
	for other := range c.nodes {
		if other != id && !n.lonely {
			self.Heard = append(self.Heard, membership.Contact{ID: other})
		}
	}
	w := n.Tick(c.now, c.status(id), self)
	n.logged = append(n.logged, w.Notices...)
	for _, r := range w.Requests {
		if n.cut || c.nodes[r.To].cut {
			continue
		}
		if err := c.nodes[r.To].HandleRequest(id, r.Payload, c.status(r.To)); err != nil {
			c.t.Fatalf("%v", err)
		}
	}
	if to := w.Transfer; to.ID != 0 {
		if c.nodes[to.ID].good < returnAfter || to.Role != raft.Voter {
			c.t.Fatalf("the lead goes to %+v, which has been well for %v", to, c.nodes[to.ID].good)
		}
		if c.transfers = append(c.transfers, to.ID); !c.rejects {
			c.elect(to.ID)
		}
	}
}

func (c *cluster) view(id uint64) *nodeapi.Regions {
	return c.nodes[id].View(c.status(id), &membership.Detector{}, nil)
}
