package client

import (
	"context"
	"encoding/json"
	"net/http"
)

// Health is the health of a node. It requires no access key, but a protected ledger returns the
// details only to operators and admins.
type Health struct {
	Status string `json:"status"` // "ok", "degraded", "not_ready" or "failed"
	NodeID uint64 `json:"node_id"`
	Role   string `json:"role"`
	Leader uint64 `json:"leader"` // 0 when unknown
	Region string `json:"region,omitempty"`
	Detail string `json:"detail,omitempty"`
	Code   string `json:"code,omitempty"` // stable code for Detail; empty from an older node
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
