package identity

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// Recovered is stored in IDENTITY when a recovery moves the directory to another cluster (package
// recovery). Writing it commits the recovery. If the log still needs an entry, the entry is kept in
// Entry, and the next node or recovery to open the directory appends it (FinishRecovery).
type Recovered struct {
	// Former lists the directory's previous clusters, oldest first; there is at least one. The log
	// files permanently carry the first cluster's ID. The archive may still belong to any of these
	// clusters, and the current cluster takes it over.
	Former []string `json:"former_clusters"`
	// Members holds the addresses that were passed to the recovery, if any.
	Members []MovedMember `json:"members,omitempty"`
	// Entry must be appended to the log before the node participates in the cluster. It is nil once
	// appended, or if none is needed.
	Entry *MembersEntry `json:"entry,omitempty"`
	// Endorsement is nil unless the former signing key may endorse this cluster's new origin.
	Endorsement *Endorsement `json:"endorsement,omitempty"`
}

// An Endorsement records that a recovery has replaced a cluster, rather than copied it.
type Endorsement struct {
	// Clusters lists the replaced clusters. There are several if recoveries followed each other,
	// because the signing key may still be that of an earlier one.
	Clusters []string `json:"clusters"`
	// Index is that of the MembersEntry, which follows the former cluster's last entry. It is 0 if the
	// members only changed their addresses, which loses no committed entry.
	Index uint64 `json:"index,omitempty"`
	// End is the ledger at Index. A node records it when it applies that entry, from LevelDisasters.
	End *TreeHead `json:"end,omitempty"`
}

// A TreeHead is the size and the root of a ledger.
type TreeHead struct {
	Size uint64      `json:"size"`
	Root merkle.Hash `json:"root"`
}

// Endorsement returns the endorsement of the recovery that created this cluster, or nil.
func (r *Record) Endorsement() *Endorsement {
	if r.Recovered == nil {
		return nil
	}
	return r.Recovered.Endorsement
}

// A MovedMember is a member whose address a recovery has set.
type MovedMember struct {
	NodeID   uint64 `json:"node_id"`
	RaftAddr string `json:"raft_addr"`
	// Was is the member's address in the log at the time of the recovery. It is empty if the
	// address did not change, if the log had none, or once the log has the new one.
	Was string `json:"was,omitempty"`
}

// MembersEntry is the entry, after the end of the log, that makes the node the only member.
type MembersEntry struct {
	Index   uint64 `json:"index"`
	Term    uint64 `json:"term"`
	Members []byte `json:"members"` // raft.AppendMembership
}

// isWellFormed reports whether r is valid. A nil r is valid. Otherwise r must list at least one
// former cluster, and every listed cluster ID must be valid.
func (r *Recovered) isWellFormed() bool {
	return r == nil || (len(r.Former) > 0 && !slices.ContainsFunc(r.Former, func(id string) bool {
		_, err := raft.ParseClusterID(id)
		return err != nil
	}))
}

// Moved returns m with the address to dial. While the log still has the member's old address, the
// address to dial is the one that the recovery set. r may be nil.
func (r *Recovered) Moved(m raft.Member) raft.Member {
	if r == nil {
		return m
	}
	for _, to := range r.Members {
		if to.hasOldAddr(m) {
			m.RaftAddr = to.RaftAddr
		}
	}
	return m
}

// hasOldAddr reports whether m is this member at its address from before the recovery.
func (to *MovedMember) hasOldAddr(m raft.Member) bool {
	return to.NodeID == m.ID && to.Was != "" && to.Was == m.RaftAddr
}

// Settled forgets the old address of each member for which the committed configuration has a
// different address. From then on the log is authoritative, even if the member moves back. It
// returns r itself if nothing changes.
func (r *Recovered) Settled(committed raft.Membership) *Recovered {
	next := *r
	next.Members = slices.Clone(r.Members)
	for i := range next.Members {
		to := &next.Members[i]
		if m, ok := committed.Get(to.NodeID); ok && !to.hasOldAddr(m) {
			to.Was = ""
		}
	}
	if slices.Equal(next.Members, r.Members) {
		return r
	}
	return &next
}

// Recover returns the identity after a recovery: the same node and ledger in another cluster. If
// members is empty, the members from an earlier recovery are kept, so that the node can start with
// the same list.
func (r *Record) Recover(cluster string, members []MovedMember, due *MembersEntry) *Record {
	next := *r
	next.resetFailoverState()
	next.Format = max(r.Format, FormatOf(levelRecovered))
	next.FirstCluster, next.ClusterID = r.LedgerID(), cluster
	next.Recovered = &Recovered{Former: []string{r.ClusterID}, Entry: due, Members: members}
	if before := r.Recovered; before != nil {
		next.Recovered.Former = append(slices.Clone(before.Former), r.ClusterID)
		if len(members) == 0 {
			next.Recovered.Members = before.Members
		}
	}
	return &next
}

// MaxRecoveries limits Record.Recoveries and Record.VoidRecoveries.
const MaxRecoveries = 16

// AddRecovery records the recovery that has created r's cluster. Like AddVoidRecovery, it does not
// modify the list that copies of r share.
func (r *Record) AddRecovery(recovery *Failover) {
	r.Recoveries = prependBounded(r.Recoveries, recovery)
}

// AddVoidRecovery records that the recovery of r's cluster that has created another one is void.
func (r *Record) AddVoidRecovery(cluster string) {
	r.VoidRecoveries = prependBounded(r.VoidRecoveries, cluster)
}

func prependBounded[T any](list []T, newest T) []T {
	kept := list[:min(len(list), MaxRecoveries-1)]
	return slices.Concat([]T{newest}, kept)
}

// Former returns the clusters that the directory belonged to before any recovery, oldest first.
func (r *Record) Former() []string {
	if r.Recovered == nil && r.Failover != nil { // after a failback
		return []string{r.Failover.Former}
	}
	if r.Recovered == nil {
		return nil
	}
	return r.Recovered.Former
}

// Unfinished reports whether an interrupted recovery may still need its log entry. See
// FinishRecovery.
func (r *Record) Unfinished() bool { return r.Recovered != nil && r.Recovered.Entry != nil }

// FinishRecovery appends the pending entry of an unfinished recovery if the log does not have it
// yet. It then records in IDENTITY that the recovery is finished. It does nothing if no recovery is
// unfinished. It is safe to repeat after a crash, because the entry and the vote for its term are
// written in one atomic batch.
func (r *Record) FinishRecovery(fsys vfs.FS, dir string, log *wal.Log) error {
	if !r.Unfinished() {
		return nil
	}
	e := r.Recovered.Entry
	if term, err := log.Term(e.Index); err != nil || term != e.Term {
		if log.LastIndex()+1 != e.Index {
			return &RefusedError{Dir: dir, Reason: fmt.Sprintf("an interrupted recovery must resume after log entry %d, but the log ends at %d; "+
				"restore the log that was recovered", e.Index-1, log.LastIndex())}
		}
		hs := raft.HardState{Term: e.Term, Vote: r.NodeID, Commit: e.Index}
		entry := raft.Entry{Index: e.Index, Term: e.Term, Kind: raft.EntryMembers, Data: e.Members}
		if log.Capacity() < wal.BatchBytes([]raft.Entry{entry}) {
			if err := log.Prepare(); err != nil {
				return fmt.Errorf("finish the recovery of %s: %w", dir, err)
			}
		}
		if err := log.Append(&hs, []raft.Entry{entry}); err != nil {
			return fmt.Errorf("finish the recovery of %s: %w", dir, err)
		}
	}
	done, rest := *r, *r.Recovered
	rest.Entry, done.Recovered = nil, &rest
	if err := done.Write(fsys, dir); err != nil {
		return fmt.Errorf("finish the recovery of %s: %w", dir, err)
	}
	r.Recovered = &rest
	return nil
}
