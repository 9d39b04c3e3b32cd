package client

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"time"
)

const reconcilePath = "/v1/admin/reconcile"

// Regions is one node's view of its cluster's regions.
type Regions struct {
	Preferred []string `json:"preferred,omitempty"` // the node's regions.preferred
	// HeldSeconds is the remaining time for which leadership stays where Transfer placed it,
	// although a preferred region has a voter.
	HeldSeconds float64        `json:"held_seconds,omitempty"`
	List        []Region       `json:"list"` // sorted by name
	Notices     []RegionNotice `json:"notices,omitempty"`
}

// A Region summarizes the members in one region.
type Region struct {
	Name          string  `json:"name"`
	Members       int     `json:"members"`
	Voters        int     `json:"voters"`
	Heard         int     `json:"heard"`          // members that are not silent
	SilentSeconds float64 `json:"silent_seconds"` // since the last contact with any member
	Leads         bool    `json:"leads"`

	Lag        *RegionLag        `json:"lag,omitempty"`        // nil while no leader reports it
	Checkpoint *RegionCheckpoint `json:"checkpoint,omitempty"` // nil until one is known to have arrived
	// nil if the queried node is the region's only member
	Link *RegionLink `json:"link,omitempty"`
}

// RegionLag measures the committed entries that no member of a region has acknowledged.
type RegionLag struct {
	Entries uint64  `json:"entries"` // Raft log entries
	Bytes   uint64  `json:"bytes"`
	Seconds float64 `json:"seconds"`            // since the oldest of them was committed
	AtLeast bool    `json:"at_least,omitempty"` // the lag may exceed the history that the leader keeps
}

// A RegionCheckpoint is the newest signed checkpoint that a region is known to have received.
type RegionCheckpoint struct {
	Size       uint64  `json:"size"`
	AgeSeconds float64 `json:"age_seconds"` // since the region received it
}

// RegionLink summarizes the links from the queried node to the members of a region. Times are those
// of the fastest link, and counts are totals.
type RegionLink struct {
	Connected        int     `json:"connected"`
	RoundTripSeconds float64 `json:"round_trip_seconds,omitempty"`
	VariationSeconds float64 `json:"variation_seconds,omitempty"`
	Broken           uint64  `json:"broken"`
	SentBytes        uint64  `json:"sent_bytes"`
	ReceivedBytes    uint64  `json:"received_bytes"`
}

// A RegionNotice is advice to the operator about the placement of members. It is not a fault.
type RegionNotice struct {
	Kind string `json:"kind"` // "majority" or "preference"
	Text string `json:"text"`
}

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

// Tail returns a node's entries of a former cluster, starting at seq from, in the format of scribe
// region tail. The node must be fenced, or have saved these entries during a failback. Tail
// requires an admin access key. The caller must close the result.
func (c *Client) Tail(ctx context.Context, cluster string, from uint64) (io.ReadCloser, error) {
	var q query
	q.addUint("from", from)
	a, err := c.do(ctx, &call{method: http.MethodGet, target: "/v1/admin/tail/" + url.PathEscape(cluster) + q.String(), limit: maxSmallResponse,
		unread: true})
	if err != nil {
		return nil, err
	}
	return a.unread, nil
}

// Failback instructs a fenced node to save its unreplicated writes and rejoin the surviving cluster
// with empty state. The order is the document that scribe region failback builds. Failback requires
// an admin access key.
func (c *Client) Failback(ctx context.Context, order []byte) error {
	_, err := c.do(ctx, &call{method: http.MethodPost, target: "/v1/admin/failback", body: order, limit: maxSmallResponse,
		header: map[string]string{"Content-Type": "application/json"}})
	return err
}

// Reconcile is like Batch, but also gives operations the idempotency keys that they had in a former
// cluster. The claims are the document that scribe reconcile builds. Reconcile requires an admin
// access key, and does not verify its receipt, which has no time.
func (c *Client) Reconcile(ctx context.Context, ops []BatchOp, claims []byte, idempotencyKey string) (BatchReceipt, error) {
	wire := make([]wireOp, len(ops))
	commitments := map[int]string{}
	for i, op := range ops {
		// A reconciled balance keeps its commitment, which the syntax of an add cannot express.
		if op.Op == OpAdd && op.ContentType != "" {
			commitments[i] = op.ContentType
			op.ContentType = ""
		}
		wire[i] = op.toWire()
		wire[i].ContentType = op.ContentType
	}
	body, err := json.Marshal(map[string]any{"claims": claims, "commitments": commitments, "batch": map[string]any{"ops": wire}})
	if err != nil {
		return BatchReceipt{}, err
	}
	attempts, err := c.beginKeyedCall(ctx, idempotencyKey)
	if err != nil {
		return BatchReceipt{}, err
	}
	if attempts.isUntrimmed {
		return BatchReceipt{}, c.untrimmedKeyError(attempts.key)
	}
	r := &call{method: http.MethodPost, target: reconcilePath, body: body, limit: maxSmallResponse,
		header: map[string]string{"Content-Type": "application/json", inheritHeader: "1", commitHeader: "1"}, key: attempts.key}
	var w struct {
		FirstSeq uint64 `json:"first_seq"`
		Count    uint64 `json:"count"`
	}
	if err = c.doJSON(ctx, r, &w); err != nil {
		return BatchReceipt{}, err
	}
	return BatchReceipt{FirstSeq: w.FirstSeq, LastSeq: w.FirstSeq + w.Count - 1, Count: w.Count}, nil
}
