package client

import (
	"context"
	"encoding/json"
	"net/http"
)

// Health is how a node is. Everybody may know it; a protected ledger tells the details to operators and admins alone.
type Health struct {
	Status string `json:"status"` // "ok", "degraded", "not_ready" or "failed"
	NodeID uint64 `json:"node_id"`
	Role   string `json:"role"`
	Leader uint64 `json:"leader"` // 0 when unknown
	Region string `json:"region,omitempty"`
	Detail string `json:"detail,omitempty"`
	Open   string `json:"open,omitempty"` // ports that are not protected as they should be

	LeaderRegion string `json:"leader_region,omitempty"`
}

// Health asks a node how it is. One that cannot serve answers too.
func (c *Client) Health(ctx context.Context) (*Health, error) {
	r := &call{method: http.MethodGet, target: "/health", limit: maxAnswer, status: http.StatusServiceUnavailable}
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
