package identity

import (
	"cmp"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// A Promise is a member's Paxos acceptor state for a failover.
type Promise struct {
	Ballot   Ballot    `json:"ballot"`             // lower ballots are rejected
	Halted   bool      `json:"halted"`             // the member follows no leader; cleared by an abort
	Accepted Ballot    `json:"accepted,omitzero"`  // the ballot in which Decision was accepted
	Decision *Decision `json:"decision,omitempty"` // nil until accepted, and after an abort
}

// A Ballot identifies a failover attempt.
type Ballot struct {
	Round uint64 `json:"round"`
	Node  uint64 `json:"node"` // the proposer
}

// Compare orders ballots.
func (b Ballot) Compare(o Ballot) int {
	return cmp.Or(cmp.Compare(b.Round, o.Round), cmp.Compare(b.Node, o.Node))
}

// A Decision is the value that the survivors agree on. The head member turns it into a Failover,
// where the fields are documented.
type Decision struct {
	Cluster string    `json:"cluster"`
	Region  string    `json:"region"`
	Time    time.Time `json:"time"`
	Head    uint64    `json:"head"`
	Index   uint64    `json:"index"`
	Term    uint64    `json:"term"`
	Members []uint64  `json:"members"`
}

// WellFormed reports whether d is nil or valid.
func (d *Decision) WellFormed() bool {
	if d == nil {
		return true
	}
	_, err := raft.ParseClusterID(d.Cluster)
	return err == nil && d.Index < raft.MaxIndex && d.Term < raft.MaxTerm && len(d.Region) <= raft.MaxRegionBytes &&
		len(d.Members) <= raft.MaxMembers && slices.Contains(d.Members, d.Head)
}

// MaxEarlierFailovers limits Record.EarlierFailovers.
const MaxEarlierFailovers = 16

// FailOver returns a survivor's identity after failover f. due is the pending log entry, which only
// the head has.
func (r *Record) FailOver(f *Failover, due *MembersEntry) *Record {
	next := r.Recover(f.Cluster, nil, due)
	next.Format, next.Failover = max(next.Format, FormatOf(LevelRegions)), f
	if f.Instances != nil {
		next.Format = max(next.Format, FormatOf(LevelElectorates))
	}
	if slices.ContainsFunc(f.Members, func(m RegionMember) bool { return m.NodeID == f.Head && !m.Voter }) {
		next.Interim = f.Head
	}
	return next
}

// resetFailoverState clears the failover state that applies only to the current cluster.
func (r *Record) resetFailoverState() {
	if r.Failover != nil {
		r.EarlierFailovers = append([]*Failover{r.Failover}, r.EarlierFailovers[:min(len(r.EarlierFailovers), MaxEarlierFailovers-1)]...)
	}
	r.Failover, r.Fenced, r.Promise, r.Interim = nil, nil, Promise{}, 0
	r.Electorates, r.VoidRecoveries = nil, nil
}
