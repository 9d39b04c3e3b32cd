package client

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
)

// Status is a node's view of itself and of its cluster.
type Status struct {
	NodeID    uint64 `json:"node_id"`
	ClusterID string `json:"cluster_id"`
	// "ok", "degraded", "not_ready" or "failed", as at /health
	Status       string      `json:"status"`
	Detail       string      `json:"detail,omitempty"` // the reason if Status is not "ok"
	Code         string      `json:"code,omitempty"`   // stable code for Detail
	Role         string      `json:"role"`
	Leader       uint64      `json:"leader"` // 0 when unknown
	Term         uint64      `json:"term"`
	CommitIndex  uint64      `json:"commit_index"`
	AppliedIndex uint64      `json:"applied_index"`
	FirstIndex   uint64      `json:"first_index"`
	LastIndex    uint64      `json:"last_index"`
	TreeSize     uint64      `json:"tree_size"`
	Root         merkle.Hash `json:"-"`
	Level        uint16      `json:"level"` // the cluster's feature level
	Members      []Member    `json:"members"`
	// nil from a node that knows no members
	Upgrade *Upgrade `json:"upgrade,omitempty"`
	Regions *Regions `json:"regions,omitempty"` // nil if no member has a region
	// the members that were excluded by a failover in the last 90 days and have not returned
	Absent []AbsentMember `json:"absent,omitempty"`
	// the node's archive and key store, if other clusters can reach them
	Stores []StoreOwner `json:"stores,omitempty"`
	// the steps after the latest restore or recovery; nil if the node knows of none
	Checklist *Checklist `json:"checklist,omitempty"`
	// whether values expire on time; nil if no tenant has a retention
	Expiry *ExpiryStatus `json:"expiry,omitempty"`
	// the books of which a tenant owns only a part
	SplitBooks []SplitBook `json:"split_books,omitempty"`
}

// A SplitBook has some keys of a tenant, and some that are not that tenant's.
type SplitBook struct {
	Records string `json:"records"`
	Tenant  string `json:"tenant"`
}

// An AbsentMember was excluded by a failover. It may hold writes that the cluster lacks.
type AbsentMember struct {
	NodeID   uint64    `json:"node_id"`
	HTTPAddr string    `json:"http_addr"`
	Voter    bool      `json:"voter"` // its role before the failover
	Since    time.Time `json:"since"` // the time of the failover
}

// A Member is one member of the cluster. Only the leader tracks replication, so when a follower
// responds, Healthy, MatchIndex and Lag are reliable only for that follower.
type Member struct {
	NodeID     uint64 `json:"node_id"`
	RaftAddr   string `json:"raft_addr"`
	HTTPAddr   string `json:"http_addr"` // empty until the member has reported it to the leader
	Region     string `json:"region,omitempty"`
	Role       string `json:"role"`
	Voter      bool   `json:"voter"`
	Healthy    bool   `json:"healthy"`
	Detail     string `json:"detail"`         // the reason if not Healthy, where known
	Code       string `json:"code,omitempty"` // stable code for Detail
	MatchIndex uint64 `json:"match_index"`
	Lag        uint64 `json:"lag"`
	// Level is the highest feature level that the member supports, or nil if unknown.
	Level   *uint16 `json:"level,omitempty"`
	Version string  `json:"version,omitempty"` // software version, if reported
	Standby bool    `json:"standby,omitempty"` // becomes a voter once it has caught up and a vote is free
	// During a change of voters, Joint is "incoming" or "outgoing" for a member that is in only one
	// of the two voter sets. A leader needs a majority of both.
	Joint string `json:"joint,omitempty"`

	// Liveness is "alive", "silent" or "unknown", based on the contacts that all members report.
	Liveness  string    `json:"liveness,omitempty"`
	LastHeard time.Time `json:"last_heard,omitzero"` // zero if no contact is known
	// since LastHeard, or since the queried node started listening
	SilentSeconds float64 `json:"silent_seconds,omitempty"`
}

// Membership is the result of a membership change.
type Membership struct {
	NodeID    uint64   `json:"node_id,omitempty"` // the member that was changed
	ClusterID string   `json:"cluster_id,omitempty"`
	LedgerID  string   `json:"ledger_id,omitempty"` // equals ClusterID except after a restore
	Members   []Member `json:"members"`
}

// Status returns the status of any one endpoint.
func (c *Client) Status(ctx context.Context) (*Status, error) {
	const path = "/cluster/status"
	var w struct {
		Status
		Root string `json:"root"`
	}
	if err := c.doJSON(ctx, &call{method: http.MethodGet, target: path}, &w); err != nil {
		return nil, err
	}
	var err error
	if w.Status.Root, err = merkle.ParseHash(w.Root); err != nil {
		return nil, &ProtocolError{Path: path, Problem: "root: " + err.Error()}
	}
	return &w.Status, nil
}

// Ping returns nil if an endpoint responds and, in a protected ledger, accepts the client's
// credentials.
func (c *Client) Ping(ctx context.Context) error {
	_, err := c.do(ctx, &call{method: http.MethodGet, target: "/", limit: maxSmallResponse})
	return err
}

// Members lists the cluster's members as known to any one endpoint.
func (c *Client) Members(ctx context.Context) ([]Member, error) {
	var out Membership
	err := c.doJSON(ctx, &call{method: http.MethodGet, target: "/cluster/members"}, &out)
	return out.Members, err
}

// A NewMember describes a node that is to join the cluster.
type NewMember struct {
	// NodeID may be 0 if Instance is set. The leader then chooses a free ID, always the same for
	// one instance, and returns it in Membership.NodeID.
	NodeID   uint64 `json:"node_id,omitempty"`
	RaftAddr string `json:"raft_addr"`
	HTTPAddr string `json:"http_addr"`
	Learner  bool   `json:"learner"` // never promoted; otherwise it becomes a voter once caught up
	// Instance is the hexadecimal number that distinguishes the node's data directory from any
	// other with the same ID. A node started with --join reports its own. If Instance is empty, the
	// first new directory that connects with this ID is accepted.
	Instance string `json:"instance,omitempty"`
	// Region is the node's region. If set, the node receives its initial copy from a member in that
	// region.
	Region string `json:"region,omitempty"`
}

// Any endpoint accepts a membership change and forwards it to the leader. The call returns once the
// change is committed. Repeating a change that is already in effect succeeds. The client therefore
// retries changes like reads, and the caller can safely retry after CodeOutcomeUnknown or a lost
// connection.

// Join adds a node to the cluster. A node started with --join calls this itself.
func (c *Client) Join(ctx context.Context, m NewMember) (Membership, error) {
	return c.changeMembership(ctx, "join", m)
}

// Leave removes a member, which may be down. A running member learns of its removal and stops
// serving. Leave fails with status 409 if the member may be the last holder of the signing key.
func (c *Client) Leave(ctx context.Context, id uint64) (Membership, error) {
	return c.changeMembership(ctx, "leave", memberID{id})
}

// ForceLeave is like Leave, but also removes the last holder of the signing key. The ledger then
// cannot sign until a member is given the key, or the key is replaced as lost.
func (c *Client) ForceLeave(ctx context.Context, id uint64) (Membership, error) {
	return c.changeMembership(ctx, "leave", struct {
		memberID
		Force bool `json:"force"`
	}{memberID{id}, true})
}

// LeaveAcceptingSplitBrain is like ForceLeave. With regions.fence_after, it also removes a replica
// while too few replicas respond. If the silent replicas have failed over, both their cluster and
// this one then accept writes.
func (c *Client) LeaveAcceptingSplitBrain(ctx context.Context, id uint64) (Membership, error) {
	return c.changeMembership(ctx, "leave", struct {
		memberID
		Accept bool `json:"accept_split_brain"`
	}{memberID{id}, true})
}

// Promote makes a learner a voter once it has caught up.
func (c *Client) Promote(ctx context.Context, id uint64) (Membership, error) {
	return c.changeMembership(ctx, "promote", memberID{id})
}

// Demote makes a voter other than the leader a learner.
func (c *Client) Demote(ctx context.Context, id uint64) (Membership, error) {
	return c.changeMembership(ctx, "demote", memberID{id})
}

// TransferLeadership makes a voter the leader. An id of 0 selects the most up-to-date voter.
func (c *Client) TransferLeadership(ctx context.Context, id uint64) (Membership, error) {
	return c.changeMembership(ctx, "transfer", memberID{id})
}

type memberID struct {
	NodeID uint64 `json:"node_id"`
}

func (c *Client) changeMembership(ctx context.Context, what string, of any) (out Membership, err error) {
	body, err := json.Marshal(of)
	if err != nil {
		return out, err
	}
	err = c.doJSON(ctx, &call{method: http.MethodPost, target: "/cluster/" + what, body: body,
		header: map[string]string{"Content-Type": "application/json"}}, &out)
	return out, err
}

// Health is the health of a node. It requires no access key, but a protected ledger returns the
// details only to the roles monitor, maintainer, operator and admin.
type Health struct {
	Status string `json:"status"` // "ok", "degraded", "not_ready" or "failed"
	NodeID uint64 `json:"node_id"`
	Role   string `json:"role"`
	Leader uint64 `json:"leader"` // 0 when unknown
	Region string `json:"region,omitempty"`
	Detail string `json:"detail,omitempty"`
	Code   string `json:"code,omitempty"` // stable code for Detail
	Open   string `json:"open,omitempty"` // describes ports that lack protection

	LeaderRegion string `json:"leader_region,omitempty"`
	// NeededForQuorum is set while another voter is down and the ledger would stop without this node.
	NeededForQuorum bool   `json:"needed_for_quorum,omitempty"`
	RaftAddr        string `json:"raft_addr,omitempty"` // set only while the node discovers its cluster
}

// Health returns the health of a node, even one that cannot serve.
func (c *Client) Health(ctx context.Context) (*Health, error) {
	r := &call{method: http.MethodGet, target: "/health", limit: maxSmallResponse, status: http.StatusServiceUnavailable}
	a, err := c.do(ctx, r)
	if err != nil {
		return nil, err
	}
	var out Health
	if err := json.Unmarshal(a.body, &out); err != nil {
		return nil, &ProtocolError{Path: r.target, Problem: err.Error()}
	}
	return &out, nil
}
