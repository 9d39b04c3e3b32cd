package node

import (
	"cmp"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// ClusterID names the cluster that this node belongs to.
func (n *Node) ClusterID() string { return n.identity.ClusterID }

// LedgerID names the data that this node has. It is that of the cluster in which the ledger began, and outlives it: the
// members of a cluster that was restored have the ledger id of the one before.
func (n *Node) LedgerID() string { return n.identity.LedgerID() }

// Instance is the random number that tells this node's data from any other that was under its id, before or since.
func (n *Node) Instance() uint64 { return uint64(n.identity.Instance) }

// Admit says why a connection from a peer should be refused: it was removed, which is for good. Whoever is unknown, or has
// other data than the member that this node knows, is admitted: this node may be behind, and not have heard yet who was
// replaced (thesis §4.1). For the transport, when a peer says hello.
func (n *Node) Admit(from, instance uint64) error {
	if n.status.Load().Members.HasLeft(from, instance) {
		return errors.New(removedReason(from))
	}
	return nil
}

// Refused learns that a peer does not let this node in. What the leader says counts more, so it is of interest only while
// none is known: a node whose data was replaced, or that was removed while it was down, hears nothing else of its cluster.
// For the transport, from any goroutine.
func (n *Node) Refused(_ uint64, reason string) {
	if f := n.identity.Failover; n.failover.Passive() || f != nil && n.status.Load().Term <= f.Term {
		return // the survivors change their cluster one after the other
	}
	if st := n.status.Load(); st != nil && st.Leader == 0 && n.refused.Load() == nil { // the others will say the same
		n.refuse(reason)
	}
}

// updatePeers tells the network whom this node may send to: the other members, or, as long as it knows none, whom it was
// told of when it joined.
func (n *Node) updatePeers(st *raft.Status) {
	peers := make([]raft.Member, 0, len(st.Members.Members))
	known := st.Known()
	for _, m := range known {
		if m.ID != n.opts.NodeID {
			peers = append(peers, n.recovered.Load().Moved(m))
		}
	}
	if len(known) == 0 {
		for _, c := range n.identity.Contacts {
			peers = append(peers, raft.Member{ID: c.NodeID, Role: raft.Learner, RaftAddr: c.RaftAddr})
		}
	}
	if n.failover.Fenced() != nil {
		peers = nil
	}
	if slices.Equal(peers, n.peers) {
		return
	}
	n.peers = peers
	n.net().SetPeers(slices.Clone(peers))
}

// connected tells a network that is new who the peers are.
func (n *Node) connected() { n.net().SetPeers(slices.Clone(n.peers)) }

// knownPeers returns the other members, as far as this directory tells without a state: by the configurations in the
// log, else by what the manifest says, else by who founded the cluster, or was named when this node joined it.
func (n *Node) knownPeers() []raft.Member {
	members := n.lastMembers()
	var out []raft.Member
	for _, m := range members {
		if m.ID != n.opts.NodeID && m.RaftAddr != "" {
			out = append(out, n.recovered.Load().Moved(m))
		}
	}
	slices.SortFunc(out, func(a, b raft.Member) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

func (n *Node) lastMembers() []raft.Member {
	if entries, err := n.log.MembersEntries(); err == nil {
		for _, e := range slices.Backward(entries) {
			if m, err := raft.ParseMembership(e.Data); err == nil && len(m.Members) > 0 {
				return m.Members
			}
		}
	}
	if n.ledger != nil {
		if encoded := n.ledger.ManifestMembers(); len(encoded) > 0 {
			if m, err := raft.ParseMembership(encoded); err == nil && len(m.Members) > 0 {
				return m.Members
			}
		}
	}
	if m, err := n.identity.Membership(); err == nil && len(m.Members) > 0 && len(n.identity.Contacts) == 0 {
		return m.Members
	}
	out := make([]raft.Member, 0, len(n.identity.Contacts))
	for _, c := range n.identity.Contacts {
		out = append(out, raft.Member{ID: c.NodeID, Role: raft.Voter, RaftAddr: c.RaftAddr})
	}
	return out
}

// noteContacts has IDENTITY name the other members, unless they are the founders, whom it names anyway: by these a node finds them whose
// log has lost their names to the manifest, and whose manifest cannot be read. For the keeper.
func (n *Node) noteContacts() {
	st := n.status.Load()
	if st.MembersPending || st.Removed || len(st.Members.Members) == 0 {
		return
	}
	others := func(members []identity.Member) (out []identity.Member) {
		for _, m := range members {
			if m.NodeID != n.opts.NodeID {
				out = append(out, identity.Member{NodeID: m.NodeID, RaftAddr: m.RaftAddr})
			}
		}
		return out
	}
	var now []identity.Member
	for _, m := range st.Members.Members {
		now = append(now, identity.Member{NodeID: m.ID, RaftAddr: m.RaftAddr})
	}
	now = others(now)
	n.standing.mu.Lock()
	known := n.standing.id.Contacts
	if len(known) == 0 {
		known = others(n.standing.id.Founding)
	}
	n.standing.mu.Unlock()
	if slices.Equal(known, now) {
		return
	}
	if err := n.amend(func(id *identity.Record) { id.Contacts = now }); err != nil {
		n.opts.Logger.Debug("who the other members are could not be noted; it is tried again", "error", err)
	}
}

func idsOf(members []raft.Member) []uint64 {
	ids := make([]uint64, len(members))
	for i, m := range members {
		ids[i] = m.ID
	}
	return ids
}
