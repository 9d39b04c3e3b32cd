package failover

import (
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// Request is an operator's failover request.
type Request struct {
	Region  string `json:"region"`  // the new voters' region; defaults to that of the receiving node
	Cluster string `json:"cluster"` // the cluster to leave, as shown in a plan; empty for the current one
	Confirm bool   `json:"confirm"` // if false, only compute the plan
	Force   bool   `json:"force"`   // proceed despite a leader, a missing majority or a missing decided head
	Finish  bool   `json:"finish"`  // never replace a decision, even with Force
	Abort   bool   `json:"abort"`   // release the members from an undecided failover
	// Survivors lists the survivors in the plan that the operator approved. If one of them were
	// missing, fewer entries might be kept than the plan stated.
	Survivors []uint64 `json:"survivors"`
}

// State is the progress of a failover.
type State string

// The states of a Plan.
const (
	Planned State = "planned" // nothing was changed
	Decided State = "decided" // the new cluster is not serving yet; repeat the request to continue
	Done    State = "done"    // the receiving node is serving in the new cluster
	Aborted State = "aborted" // the members follow their leader again
)

// A Plan describes a failover for the operator.
type Plan struct {
	State      State  `json:"state"`
	Region     string `json:"region"`
	Cluster    string `json:"cluster"` // the former cluster
	NewCluster string `json:"new_cluster,omitempty"`
	Head       uint64 `json:"head,omitempty"` // the survivor whose log is taken over
	// Size is the number of entries guaranteed to be kept. If Root is set, it is exactly where the
	// histories diverge.
	Size      uint64                  `json:"tree_size"`
	Root      string                  `json:"root,omitempty"`
	Survivors []Survivor              `json:"survivors"`
	Lost      []identity.RegionMember `json:"lost"`
	// the objections that Request.Force overrode
	Warnings []string `json:"warnings,omitempty"`
}

// Survivor is a member of the new cluster.
type Survivor struct {
	identity.RegionMember
	*Progress // nil once the cluster exists
}

// Progress describes a member's replication progress.
type Progress struct {
	Size     uint64    `json:"tree_size"`
	Newest   time.Time `json:"newest,omitzero"` // timestamp of its last entry
	Signed   uint64    `json:"signed_size"`     // entries covered by its newest signed checkpoint
	SignedAt time.Time `json:"signed_at,omitzero"`
	HeardAt  time.Time `json:"heard_at,omitzero"` // last contact with a leader; zero if none since it started
	// Behind counts the log entries that the member lacks and that some survivor knows to be
	// committed.
	Behind uint64 `json:"behind"`
}

// planOf describes a completed failover.
func planOf(f *identity.Failover, state State) *Plan {
	p := &Plan{State: state, Region: f.Region, Cluster: f.Former, NewCluster: f.Cluster, Size: f.Size, Root: f.Root.String(), Lost: f.Lost}
	for _, m := range f.Members {
		p.Survivors = append(p.Survivors, Survivor{RegionMember: m})
	}
	return p
}

// conflictError returns the error for a request that the current state does not allow.
func conflictError(format string, args ...any) error {
	return &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: fmt.Sprintf(format, args...)}
}

// interruptedError returns the error for an attempt that a retry can complete.
func interruptedError(format string, args ...any) error {
	return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: fmt.Sprintf(format, args...) + "; repeat scribe region failover"}
}
