package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
)

// SealResult is the result of [Client.Seal].
type SealResult struct {
	Segments      []string `json:"segments"`       // IDs of the new segments
	SealedThrough *uint64  `json:"sealed_through"` // last sealed seq; nil for an empty ledger
}

// Seal returns once every entry committed before the call is in a durable, recorded segment. It is
// idempotent.
func (c *Client) Seal(ctx context.Context) (SealResult, error) {
	var out SealResult
	err := c.doJSON(ctx, &call{method: http.MethodPost, target: "/v1/admin/seal"}, &out)
	return out, err
}

// CompactResult is the result of [Client.Compact].
type CompactResult struct {
	Segments []string `json:"segments"` // IDs of the new segments
	Merged   int      `json:"merged"`   // number of segments that they replaced
	Left     int      `json:"left"`     // number of segments after the compaction
}

// Compact runs the compactions that are due and waits for them. If full is set, it compacts into as
// few segments as the limits allow. It is idempotent.
func (c *Client) Compact(ctx context.Context, full bool) (CompactResult, error) {
	target := "/v1/admin/compact"
	if full {
		target += "?full=1"
	}
	var out CompactResult
	err := c.doJSON(ctx, &call{method: http.MethodPost, target: target}, &out)
	return out, err
}

// maxSmallResponse limits responses that are expected to be small.
const maxSmallResponse = 16 << 20

func (d *dispatcher) doJSON(ctx context.Context, r *call, out any) error {
	r.limit = maxSmallResponse
	a, err := d.do(ctx, r)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(a.body, out); err != nil {
		return r.outcomeUnknown(&ProtocolError{Path: r.target, Problem: err.Error()})
	}
	return nil
}

// Upgrade describes the progress of a cluster upgrade.
type Upgrade struct {
	// State is "rolling" while some members run an older version, "unconfirmed" while a downgrade
	// is still possible, and "done" otherwise.
	State       string    `json:"state"`
	TargetLevel uint16    `json:"target_level"`
	WaitsFor    []uint64  `json:"waits_for,omitempty"` // the members that are not known to be upgraded
	Features    []Feature `json:"features,omitempty"`  // features that are not available yet
}

// A Feature is a capability that a feature level enables.
type Feature struct {
	Level    uint16   `json:"level"`
	Name     string   `json:"name"`
	WaitsFor []uint64 `json:"waits_for,omitempty"`
}

// ConfirmUpgrade finalizes an upgrade and enables its features. After that, no member can be
// downgraded. All members must be upgraded and running. It also succeeds if there is no upgrade to
// confirm.
func (c *Client) ConfirmUpgrade(ctx context.Context) (Membership, error) {
	return c.changeMembership(ctx, "upgrade/confirm", struct{}{})
}

// Document returns the raw response of an operator route such as "/metrics/prometheus". The
// response is never verified, even with Verifiers. For "/health", it also returns the response of a
// node that cannot serve.
func (c *Client) Document(ctx context.Context, target string) ([]byte, error) {
	if !strings.HasPrefix(target, "/") { // Otherwise target could change the host that gets the access key.
		return nil, fmt.Errorf("client: path %q does not start with /", target)
	}
	r := &call{method: http.MethodGet, target: target}
	if path, _, _ := strings.Cut(target, "?"); path == "/health" {
		r.status = http.StatusServiceUnavailable
	}
	a, err := c.do(ctx, r)
	if err != nil {
		return nil, err
	}
	return a.body, nil
}
