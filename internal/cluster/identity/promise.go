package identity

import (
	"cmp"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// Promise is a member's word in the agreement on a fail-over: the state of an acceptor of Paxos.
type Promise struct {
	Ballot   Ballot    `json:"ballot"`             // nothing is accepted under a lower one
	Halted   bool      `json:"halted"`             // the member follows no leader; false after an abort
	Accepted Ballot    `json:"accepted,omitzero"`  // under which Decision was accepted
	Decision *Decision `json:"decision,omitempty"` // nil before, and after an abort
}

// Ballot names an attempt at a fail-over.
type Ballot struct {
	Round uint64 `json:"round"`
	Node  uint64 `json:"node"` // that runs it
}

// Compare orders ballots.
func (b Ballot) Compare(o Ballot) int {
	return cmp.Or(cmp.Compare(b.Round, o.Round), cmp.Compare(b.Node, o.Node))
}

// Decision is what the survivors agree on. Its head makes a Failover of it, whose fields of the same names say the same.
type Decision struct {
	Cluster string    `json:"cluster"`
	Region  string    `json:"region"`
	Time    time.Time `json:"time"`
	Head    uint64    `json:"head"`
	Index   uint64    `json:"index"`
	Term    uint64    `json:"term"`
	Members []uint64  `json:"members"`
}

// WellFormed says whether a decision can be carried out, or is nil.
func (d *Decision) WellFormed() bool {
	if d == nil {
		return true
	}
	_, err := raft.ParseClusterID(d.Cluster)
	return err == nil && d.Index < raft.MaxIndex && d.Term < raft.MaxTerm && len(d.Region) <= raft.MaxRegionBytes &&
		len(d.Members) <= raft.MaxMembers && slices.Contains(d.Members, d.Head)
}

// maxEarlierFailovers bounds Record.EarlierFailovers.
const maxEarlierFailovers = 4

// FailOver is the identity that a fail-over gives a survivor's directory. Only the head's log has an entry due.
func (r *Record) FailOver(f *Failover, due *MembersEntry) *Record {
	next := r.Recover(f.Cluster, nil, due)
	next.Format, next.Failover = max(next.Format, FormatOf(LevelRegions)), f
	if slices.ContainsFunc(f.Members, func(m RegionMember) bool { return m.NodeID == f.Head && !m.Voter }) {
		next.Interim = f.Head
	}
	return next
}

// leaveFailovers drops what holds for the present cluster only.
func (r *Record) leaveFailovers() {
	if r.Failover != nil {
		r.EarlierFailovers = append([]*Failover{r.Failover}, r.EarlierFailovers[:min(len(r.EarlierFailovers), maxEarlierFailovers-1)]...)
	}
	r.Failover, r.Fenced, r.Promise, r.Interim = nil, nil, Promise{}, 0
}
