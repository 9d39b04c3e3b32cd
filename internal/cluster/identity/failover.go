package identity

import (
	"cmp"
	"encoding/json"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
)

// Failover describes how a ledger moved to a new cluster after the loss of a region (package
// failover). The survivors store it in Record.Failover. The other members store the same value in
// Record.Fenced once they learn of it. It is immutable.
//
// A recovery that fences the other members (package recovery) is described in the same way, with
// IsRecovery set. Its survivor is the head and the only member, and stores it in Record.Recoveries.
type Failover struct {
	Former  string    `json:"former_cluster"`
	Cluster string    `json:"cluster"` // the new cluster
	Region  string    `json:"region"`  // the region whose members vote in the new cluster
	Time    time.Time `json:"time"`    // time of the decision, by the deciding member's clock

	// Size and Root identify the ledger that the new cluster started with. The histories diverge
	// after that point.
	Size uint64      `json:"tree_size"`
	Root merkle.Hash `json:"-"`
	// Index is the last raft entry that the new cluster took over.
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"` // term of the next entry; higher than any survivor's
	Head  uint64 `json:"head"` // the member whose log was taken over; 0 in a reversal or a restore

	Members []RegionMember `json:"members"` // the new cluster's members, with their new roles
	Lost    []RegionMember `json:"lost"`    // the former cluster's other members, with their old roles
	// Instances holds the instances of Members and Lost by node ID, from LevelElectorates.
	Instances map[uint64]uint64 `json:"instances,omitempty"`

	// IsRecovery indicates that scribe recover or a restore made the new cluster. From LevelDisasters.
	IsRecovery bool `json:"recovery,omitempty"`
	// Pulse is the survivor's at the recovery, or zero if that is unknown.
	Pulse Pulse `json:"pulse,omitzero"`
}

// IsReversal reports whether f fences a cluster that was created by a void failover, which is a
// failover of removed members. f.Cluster is then the cluster that removed those members, and
// f.Former is the cluster that they created.
func (f *Failover) IsReversal() bool { return f.Head == 0 && !f.IsRecovery }

// IsRestore reports whether f.Cluster was restored at f.Time, and has declared f.Former lost. That
// is a recovery without a survivor, so f has no members, and does not say where the histories
// diverge. From LevelRestoreFence.
func (f *Failover) IsRestore() bool { return f.Head == 0 && f.IsRecovery }

// Overrules reports whether f and other are competing failovers of one cluster, and f wins.
func (f *Failover) Overrules(other *Failover) bool {
	return f.Former == other.Former && cmp.Or(f.Time.Compare(other.Time), cmp.Compare(f.Cluster, other.Cluster)) > 0
}

// RegionMember is a member with its region and role.
type RegionMember struct {
	Member
	Region string `json:"region,omitempty"`
	Voter  bool   `json:"voter"`
}

// failoverFields is a Failover without its methods.
type failoverFields Failover

type failoverJSON struct {
	*failoverFields
	Root string `json:"root"`
}

// MarshalJSON encodes the root in hex.
func (f Failover) MarshalJSON() ([]byte, error) {
	return json.Marshal(failoverJSON{(*failoverFields)(&f), f.Root.String()})
}

// UnmarshalJSON decodes the output of MarshalJSON and rejects invalid cluster IDs.
func (f *Failover) UnmarshalJSON(b []byte) (err error) {
	w := failoverJSON{failoverFields: (*failoverFields)(f)}
	if err := json.Unmarshal(b, &w); err != nil {
		return err
	}
	for _, id := range []string{f.Former, f.Cluster} {
		if _, err := raft.ParseClusterID(id); err != nil {
			return err
		}
	}
	f.Root, err = merkle.ParseHash(w.Root)
	return err
}
