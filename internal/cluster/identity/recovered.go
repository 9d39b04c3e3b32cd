package identity

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// Recovered stands in the IDENTITY of a directory that a recovery has given another cluster (package recovery). Writing it
// decides the recovery. If the log still has to get an entry then, that is in Entry, and whoever opens the directory next, a
// node or another recovery, adds it (FinishRecovery).
type Recovered struct {
	// Former are the clusters that the directory belonged to before, the oldest first; at least one. The log's files name the
	// first of them for good. The archive may still belong to any of them, and this cluster goes on with it.
	Former []string `json:"former_clusters"`
	// Members have the addresses that the recovery was given; empty for none.
	Members []MovedMember `json:"members,omitempty"`
	// Entry must be in the log before the node takes part in anything; nil when the log has it, or needs none.
	Entry *MembersEntry `json:"entry,omitempty"`
}

// MovedMember is a member that a recovery has given an address.
type MovedMember struct {
	NodeID   uint64 `json:"node_id"`
	RaftAddr string `json:"raft_addr"`
	// Was is the address that the log had for the member at the time of the recovery. It is empty when the address has not
	// changed, when the log had none, and once the log has the new one.
	Was string `json:"was,omitempty"`
}

// MembersEntry is the entry behind the log's last one that leaves the node as the only member.
type MembersEntry struct {
	Index   uint64 `json:"index"`
	Term    uint64 `json:"term"`
	Members []byte `json:"members"` // raft.AppendMembership
}

// wellFormed says whether the former clusters have names.
func (r *Recovered) wellFormed() bool {
	return r == nil || len(r.Former) > 0 && !slices.ContainsFunc(r.Former, func(id string) bool {
		_, err := raft.ParseClusterID(id)
		return err != nil
	})
}

// Moved returns a member of the log's configuration with the address at which it is to be dialled: the one that the recovery
// gave it, as long as the log has the address from before. r may be nil.
func (r *Recovered) Moved(m raft.Member) raft.Member {
	if r == nil {
		return m
	}
	for _, to := range r.Members {
		if to.isBefore(m) {
			m.RaftAddr = to.RaftAddr
		}
	}
	return m
}

// isBefore says whether the log has the member at its address from before the recovery.
func (to *MovedMember) isBefore(m raft.Member) bool {
	return to.NodeID == m.ID && to.Was != "" && to.Was == m.RaftAddr
}

// Settled forgets the former address of each member for which a committed configuration has another one: from then on the
// log is right, even if the member goes back to where it was. It returns r itself when there is nothing to forget.
func (r *Recovered) Settled(committed raft.Membership) *Recovered {
	next := *r
	next.Members = slices.Clone(r.Members)
	for i := range next.Members {
		to := &next.Members[i]
		if m, ok := committed.Get(to.NodeID); ok && !to.isBefore(m) {
			to.Was = ""
		}
	}
	if slices.Equal(next.Members, r.Members) {
		return r
	}
	return &next
}

// Recover is the identity that a recovery gives the directory: that of the same node and ledger in another cluster. Without
// members, those of an earlier recovery stay, so that the node starts with the list that it had.
func (r *Record) Recover(cluster string, members []MovedMember, due *MembersEntry) *Record {
	next := *r
	next.leaveFailovers()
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

// Former are the clusters that the directory belonged to before it was recovered, the oldest first; none if it never was.
func (r *Record) Former() []string {
	if r.Recovered == nil && r.Failover != nil { // it has failed back
		return []string{r.Failover.Former}
	}
	if r.Recovered == nil {
		return nil
	}
	return r.Recovered.Former
}

// Unfinished says that a recovery was cut short: the log may lack its entry. FinishRecovery helps.
func (r *Record) Unfinished() bool { return r.Recovered != nil && r.Recovered.Entry != nil }

// FinishRecovery adds the entry of an unfinished recovery to the log, unless the log has it, and notes that in the file. It
// does nothing when no recovery is unfinished. It may be cut short anywhere, and called again: the entry and the vote for its
// term are one batch of the log, which is there whole or not at all.
func (r *Record) FinishRecovery(fsys vfs.FS, dir string, log *wal.Log) error {
	if !r.Unfinished() {
		return nil
	}
	e := r.Recovered.Entry
	if term, err := log.Term(e.Index); err != nil || term != e.Term {
		if log.LastIndex()+1 != e.Index {
			return &RefusedError{Dir: dir, Reason: fmt.Sprintf("its recovery was cut short, and is to go on behind entry %d of the "+
				"log, which ends at %d; restore the log that was recovered", e.Index-1, log.LastIndex())}
		}
		hs := raft.HardState{Term: e.Term, Vote: r.NodeID, Commit: e.Index}
		entry := raft.Entry{Index: e.Index, Term: e.Term, Kind: raft.EntryMembers, Data: e.Members}
		if log.Room() < wal.BatchBytes([]raft.Entry{entry}) {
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
