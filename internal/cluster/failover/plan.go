package failover

import (
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// Request is what an operator asks for.
type Request struct {
	Region  string `json:"region"`  // whose members are to vote; default: that of the node which is asked
	Cluster string `json:"cluster"` // that is to be left, as a plan has shown it; empty for the present one
	Confirm bool   `json:"confirm"` // false only makes the plan
	Force   bool   `json:"force"`   // goes on beside a leader, without a majority, and without a head that was decided on
	Finish  bool   `json:"finish"`  // never replaces a decision, whatever Force says
	Abort   bool   `json:"abort"`   // releases the members of a fail-over that is not decided
	// Survivors are those of the plan that was agreed to. Without one of them, less might be kept than that plan has said.
	Survivors []uint64 `json:"survivors"`
}

// State says how far a fail-over is.
type State string

// The states of a Plan.
const (
	Planned State = "planned" // nothing was changed
	Decided State = "decided" // the new cluster does not serve yet; the same request goes on with it
	Done    State = "done"    // the node that was asked serves in the new cluster
	Aborted State = "aborted" // the members follow their leader again
)

// Plan is a fail-over as an operator sees it.
type Plan struct {
	State      State  `json:"state"`
	Region     string `json:"region"`
	Cluster    string `json:"cluster"` // the former one
	NewCluster string `json:"new_cluster,omitempty"`
	Head       uint64 `json:"head,omitempty"` // the survivor whose log goes on
	// Size is the number of entries that are certain to be kept. With Root it is exactly where the histories part.
	Size      uint64                  `json:"tree_size"`
	Root      string                  `json:"root,omitempty"`
	Survivors []Survivor              `json:"survivors"`
	Lost      []identity.RegionMember `json:"lost"`
	Warnings  []string                `json:"warnings,omitempty"` // what Request.Force has overruled
}

// Survivor is a member of the new cluster.
type Survivor struct {
	identity.RegionMember
	*Progress // nil once the cluster exists
}

// Progress says how far a member has come.
type Progress struct {
	Size     uint64    `json:"tree_size"`
	Newest   time.Time `json:"newest,omitzero"` // when its last entry was written
	Signed   uint64    `json:"signed_size"`     // entries that its newest signed checkpoint covers
	SignedAt time.Time `json:"signed_at,omitzero"`
	HeardAt  time.Time `json:"heard_at,omitzero"` // when it last heard a leader; zero if not since its start
	Behind   uint64    `json:"behind"`            // log entries that it lacks of those which any survivor has heard to be committed
}

// planOf describes a fail-over that has happened.
func planOf(f *identity.Failover, state State) *Plan {
	p := &Plan{State: state, Region: f.Region, Cluster: f.Former, NewCluster: f.Cluster, Size: f.Size, Root: f.Root.String(), Lost: f.Lost}
	for _, m := range f.Members {
		p.Survivors = append(p.Survivors, Survivor{RegionMember: m})
	}
	return p
}

// refused is the error of a request that cannot be granted as things are.
func refused(format string, args ...any) error {
	return &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: fmt.Sprintf(format, args...)}
}

// interrupted is the error of an attempt that another one can finish.
func interrupted(format string, args ...any) error {
	return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: fmt.Sprintf(format, args...) + "; repeat scribe region failover"}
}
