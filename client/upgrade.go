package client

import (
	"context"
)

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
