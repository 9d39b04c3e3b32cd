package client

import (
	"context"
	"encoding/json"
	"net/http"
	"time"
)

// FailoverRequest asks the members that have survived the loss of a region to become the ledger.
type FailoverRequest struct {
	Region  string `json:"region,omitempty"`  // whose members are to vote; default: that of the node which is asked
	Cluster string `json:"cluster,omitempty"` // FailoverPlan.Cluster: with it, a repeated request never makes a second fail-over
	Confirm bool   `json:"confirm,omitempty"` // false only makes the plan
	Force   bool   `json:"force,omitempty"`   // go on although a leader is heard, or too few members answer
	Finish  bool   `json:"finish,omitempty"`  // never replace a fail-over that is decided, whatever Force says
	Abort   bool   `json:"abort,omitempty"`   // release the members of a fail-over that is not decided
	// Survivors are the ids of FailoverPlan.Survivors. Nothing is decided without them, so FailoverPlan.TreeSize holds.
	Survivors []uint64 `json:"survivors,omitempty"`
}

// FailoverPlan says what a fail-over does, and how far it is.
type FailoverPlan struct {
	State      string `json:"state"` // "planned", "decided", "done" or "aborted"
	Region     string `json:"region"`
	Cluster    string `json:"cluster"` // the former one
	NewCluster string `json:"new_cluster,omitempty"`
	Head       uint64 `json:"head,omitempty"` // the survivor whose log goes on
	// TreeSize entries are certain to be kept. With Root, in hex, it is exactly where the histories part.
	TreeSize  uint64           `json:"tree_size"`
	Root      string           `json:"root,omitempty"`
	Survivors []FailoverMember `json:"survivors"`
	Lost      []FailoverMember `json:"lost"`
	Warnings  []string         `json:"warnings,omitempty"` // what Force has overruled
}

// FailoverMember is a member in a FailoverPlan.
type FailoverMember struct {
	NodeID   uint64 `json:"node_id"`
	RaftAddr string `json:"raft_addr"`
	HTTPAddr string `json:"http_addr"`
	Region   string `json:"region,omitempty"`
	Voter    bool   `json:"voter"`

	*SurvivorProgress // nil for a lost member, and once the new cluster exists
}

// SurvivorProgress says how far a survivor had come. Times that it does not know are zero.
type SurvivorProgress struct {
	TreeSize   uint64    `json:"tree_size"`
	Newest     time.Time `json:"newest,omitzero"` // when its last entry was written
	SignedSize uint64    `json:"signed_size"`     // entries that its newest signed checkpoint covers
	SignedAt   time.Time `json:"signed_at,omitzero"`
	HeardAt    time.Time `json:"heard_at,omitzero"` // when it last heard a leader
	Behind     uint64    `json:"behind"`            // log entries that it lacks of those which any survivor has heard to be committed
}

// Failover plans a fail-over, or takes it a step further. A confirmed request is repeated until the state is "done".
func (c *Client) Failover(ctx context.Context, r FailoverRequest) (out FailoverPlan, err error) {
	body, err := json.Marshal(r)
	if err != nil {
		return out, err
	}
	err = c.json(ctx, &call{method: http.MethodPost, target: "/cluster/failover", body: body,
		header: map[string]string{"Content-Type": "application/json"}}, &out)
	return out, err
}
