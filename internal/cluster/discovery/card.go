package discovery

import (
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/raft"
)

// Card is what a node says of itself in a call.
type Card struct {
	Name    string `json:"name"`
	Addr    string `json:"raft_addr"`
	NodeID  uint64 `json:"node_id,omitempty"` // 0 while it has none
	Expect  int    `json:"expect,omitempty"`
	Learner bool   `json:"learner,omitempty"`
	Region  string `json:"region,omitempty"`
	// Cluster is the one that the node is a member of; empty for none.
	Cluster string `json:"cluster_id,omitempty"`
	// Fenced says that a fail-over has left the node behind: its ledger exists, and goes on in another cluster.
	Fenced bool `json:"fenced,omitempty"`
	State
	// Peers are addresses at which nodes of this name have answered.
	Peers []string `json:"peers,omitempty"`
	// Closed marks a card that the caller has made for a node without discovery, from what that node tells every founder.
	Closed bool `json:"-"`
}

// Proposal names the founders of a cluster. It never changes.
type Proposal struct {
	By       uint64    `json:"by,string"` // instance of the founder that made it, and promised first
	Founders []Founder `json:"founders"`  // ascending by id
}

// Founder is one node of a proposal.
type Founder struct {
	NodeID   uint64 `json:"node_id"`
	Addr     string `json:"raft_addr"`
	Instance uint64 `json:"instance,string"`
	Ticket   uint64 `json:"ticket"`
}

// Check refuses a card that no node would show.
func (c *Card) Check() error {
	if !validAddr(c.Addr) || c.Expect < 0 || c.Expect > bootstrap.MaxFounders || len(c.Peers) > maxPeers || !c.State.valid() ||
		!validCluster(c.Cluster) || !raft.ValidRegion(c.Region) {
		return errors.New("discovery: malformed card")
	}
	return nil
}

func validAddr(addr string) bool {
	host, port, err := net.SplitHostPort(addr)
	return err == nil && host != "" && port != "" && len(addr) <= raft.MaxAddrBytes &&
		!strings.ContainsFunc(addr, func(r rune) bool { return r <= ' ' || r > '~' })
}

func validCluster(id string) bool {
	_, err := raft.ParseClusterID(id)
	return id == "" || err == nil
}

// mayFound says that the node's settings let it be a founder.
func (c *Card) mayFound() bool { return c.Expect > 0 && !c.Learner }

// same says that a card has no news compared with another.
func (c *Card) same(o *Card) bool {
	return c.Instance == o.Instance && c.Ticket == o.Ticket && c.Backs == o.Backs && c.Cluster == o.Cluster && c.Seen == o.Seen &&
		c.Promise.equal(o.Promise)
}

func (p *Proposal) equal(o *Proposal) bool {
	if p == nil || o == nil {
		return p == o
	}
	return p.By == o.By && slices.Equal(p.Founders, o.Founders)
}

// Founder returns the founder with an instance; its NodeID is 0 where there is none.
func (p *Proposal) Founder(instance uint64) Founder {
	for _, f := range p.Founders {
		if f.Instance == instance {
			return f
		}
	}
	return Founder{}
}

// Agreement is the proposal as package founding has it.
func (p *Proposal) Agreement() (plan bootstrap.Plan, instances []uint64) {
	for _, f := range p.Founders {
		plan.Founders = append(plan.Founders, bootstrap.Founder{NodeID: f.NodeID, RaftAddr: f.Addr})
		instances = append(instances, f.Instance)
	}
	return plan, instances
}

// Cluster is the id of the cluster that the proposal makes.
func (p *Proposal) Cluster() raft.ClusterID {
	plan, instances := p.Agreement()
	return plan.Cluster(instances)
}

func (p *Proposal) valid() bool {
	if len(p.Founders) > bootstrap.MaxFounders {
		return false
	}
	var last uint64
	for _, f := range p.Founders {
		if f.NodeID <= last || f.Instance == 0 || !validAddr(f.Addr) || p.Founder(f.Instance) != f {
			return false
		}
		last = f.NodeID
	}
	return p.Founder(p.By).NodeID != 0
}
