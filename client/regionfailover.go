package client

import (
	"context"
	"encoding/json"
	"net/http"
	"time"
)

// A FailoverRequest asks the members that survived the loss of a region to take over the ledger.
type FailoverRequest struct {
	// the region whose members become voters; default: the contacted node's
	Region string `json:"region,omitempty"`
	// FailoverPlan.Cluster; prevents a retry from causing a second failover
	Cluster string `json:"cluster,omitempty"`
	Confirm bool   `json:"confirm,omitempty"` // if false, only return the plan
	// proceed even if a leader is reachable or too few members respond
	Force  bool `json:"force,omitempty"`
	Finish bool `json:"finish,omitempty"` // never replace a decided failover, even with Force
	Abort  bool `json:"abort,omitempty"`  // release the members from an undecided failover
	// Survivors lists the IDs of FailoverPlan.Survivors. The failover is not decided without all
	// of them, which guarantees FailoverPlan.TreeSize.
	Survivors []uint64 `json:"survivors,omitempty"`
}

// A FailoverPlan describes a failover and its progress.
type FailoverPlan struct {
	State      string `json:"state"` // "planned", "decided", "done" or "aborted"
	Region     string `json:"region"`
	Cluster    string `json:"cluster"` // the previous cluster
	NewCluster string `json:"new_cluster,omitempty"`
	Head       uint64 `json:"head,omitempty"` // the survivor whose log is continued
	// TreeSize is the number of entries that are certain to be kept. If Root (hex) is set, the two
	// histories diverge at exactly this size.
	TreeSize  uint64           `json:"tree_size"`
	Root      string           `json:"root,omitempty"`
	Survivors []FailoverMember `json:"survivors"`
	Lost      []FailoverMember `json:"lost"`
	Warnings  []string         `json:"warnings,omitempty"` // the checks that Force overrode
}

// FailoverMember is a member in a FailoverPlan.
type FailoverMember struct {
	NodeID   uint64 `json:"node_id"`
	RaftAddr string `json:"raft_addr"`
	HTTPAddr string `json:"http_addr"`
	Region   string `json:"region,omitempty"`
	Voter    bool   `json:"voter"`

	*SurvivorProgress // nil for a lost member, and after the new cluster has formed
}

// SurvivorProgress describes how much of the ledger a survivor has. Unknown times are zero.
type SurvivorProgress struct {
	TreeSize   uint64    `json:"tree_size"`
	Newest     time.Time `json:"newest,omitzero"` // when its last entry was written
	SignedSize uint64    `json:"signed_size"`     // size of its newest signed checkpoint
	SignedAt   time.Time `json:"signed_at,omitzero"`
	HeardAt    time.Time `json:"heard_at,omitzero"` // its last contact with a leader
	// log entries that it lacks and that some survivor knows to be committed
	Behind uint64 `json:"behind"`
}

// Failover plans a failover or advances it by one step. Repeat a confirmed request until the state
// is "done".
func (c *Client) Failover(ctx context.Context, r FailoverRequest) (out FailoverPlan, err error) {
	body, err := json.Marshal(r)
	if err != nil {
		return out, err
	}
	err = c.doJSON(ctx, &call{method: http.MethodPost, target: "/cluster/failover", body: body,
		header: map[string]string{"Content-Type": "application/json"}}, &out)
	return out, err
}
