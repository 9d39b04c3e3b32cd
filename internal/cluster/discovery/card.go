package discovery

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/raft"
)

// A Card is a node's description of itself, exchanged in a call.
type Card struct {
	Name    string `json:"name"`
	Addr    string `json:"raft_addr"`
	NodeID  uint64 `json:"node_id,omitempty"` // 0 if not yet assigned
	Expect  int    `json:"expect,omitempty"`
	Learner bool   `json:"learner,omitempty"`
	Region  string `json:"region,omitempty"`
	// Cluster is the ID of the node's cluster, or empty.
	Cluster string `json:"cluster_id,omitempty"`
	// Fenced indicates that a failover excluded the node: its ledger continues in another cluster.
	Fenced bool `json:"fenced,omitempty"`
	// Restores is the publication that an empty node would restore (see Clearance).
	Restores string `json:"restores,omitempty"`
	// Alone indicates that an empty node is configured to bootstrap a cluster on its own.
	Alone bool `json:"alone,omitempty"`
	State
	// Peers are addresses at which nodes with the same cluster name have responded.
	Peers []string `json:"peers,omitempty"`
	// Closed marks a card that the caller built from the handshake of a node without discovery.
	Closed bool `json:"-"`
}

// A Proposal names the initial members of a cluster. It is immutable.
type Proposal struct {
	By       uint64           `json:"by,string"`          // instance ID of the proposer, which promises first
	Founders []ProposedMember `json:"founders"`           // sorted by node ID
	Restores string           `json:"restores,omitempty"` // as on the cards of all initial members
}

// A ProposedMember is one node of a proposal.
type ProposedMember struct {
	NodeID   uint64 `json:"node_id"`
	Addr     string `json:"raft_addr"`
	Instance uint64 `json:"instance,string"`
	Ticket   uint64 `json:"ticket"`
}

// Check returns an error if the card is malformed.
func (c *Card) Check() error {
	if !isValidAddr(c.Addr) || c.Expect < 0 || c.Expect > bootstrap.MaxInitialMembers || len(c.Peers) > maxPeers || !c.State.isValid() ||
		!isValidCluster(c.Cluster) || !raft.ValidRegion(c.Region) || !isValidPublication(c.Restores) {
		return errors.New("discovery: malformed card")
	}
	return nil
}

func isValidAddr(addr string) bool {
	host, port, err := net.SplitHostPort(addr)
	return err == nil && host != "" && port != "" && len(addr) <= raft.MaxAddrBytes &&
		!strings.ContainsFunc(addr, func(r rune) bool { return r <= ' ' || r > '~' })
}

func isValidCluster(id string) bool {
	_, err := raft.ParseClusterID(id)
	return id == "" || err == nil
}

func isValidPublication(hash string) bool {
	b, err := hex.DecodeString(hash)
	return hash == "" || (err == nil && len(b) == sha256.Size)
}

// canBootstrap reports whether the node's settings allow it to be an initial member.
func (c *Card) canBootstrap() bool { return c.Expect > 0 && !c.Learner }

// hasSameState reports whether two cards have the same discovery state.
func (c *Card) hasSameState(o *Card) bool {
	return c.Instance == o.Instance && c.Ticket == o.Ticket && c.Backs == o.Backs && c.Cluster == o.Cluster && c.Seen == o.Seen &&
		c.Restores == o.Restores && c.Promise.equal(o.Promise)
}

func (p *Proposal) equal(o *Proposal) bool {
	if p == nil || o == nil {
		return p == o
	}
	return p.By == o.By && p.Restores == o.Restores && slices.Equal(p.Founders, o.Founders)
}

// Member returns the member with the given instance ID, or the zero value.
func (p *Proposal) Member(instance uint64) ProposedMember {
	for _, f := range p.Founders {
		if f.Instance == instance {
			return f
		}
	}
	return ProposedMember{}
}

// Agreement converts the proposal to the types of package bootstrap.
func (p *Proposal) Agreement() (plan bootstrap.Plan, instances []uint64) {
	for _, f := range p.Founders {
		plan.Members = append(plan.Members, bootstrap.InitialMember{NodeID: f.NodeID, RaftAddr: f.Addr})
		instances = append(instances, f.Instance)
	}
	restored, _ := hex.DecodeString(p.Restores) // validated when the proposal was decoded
	copy(plan.Restored[:], restored)
	return plan, instances
}

// Cluster returns the ID of the proposed cluster.
func (p *Proposal) Cluster() raft.ClusterID {
	plan, instances := p.Agreement()
	return plan.Cluster(instances)
}

func (p *Proposal) isValid() bool {
	if len(p.Founders) > bootstrap.MaxInitialMembers || !isValidPublication(p.Restores) {
		return false
	}
	var last uint64
	for _, f := range p.Founders {
		if f.NodeID <= last || f.Instance == 0 || !isValidAddr(f.Addr) || p.Member(f.Instance) != f {
			return false
		}
		last = f.NodeID
	}
	return p.Member(p.By).NodeID != 0
}
