package client

import (
	"context"
)

// Upgrade says how far a cluster is on its way to a newer version.
type Upgrade struct {
	// State is "rolling" while members run an older version, "unconfirmed" while all could still go back to it, and else "done".
	State       string    `json:"state"`
	TargetLevel uint16    `json:"target_level"`
	WaitsFor    []uint64  `json:"waits_for,omitempty"` // the members that are not known to be upgraded
	Features    []Feature `json:"features,omitempty"`  // what cannot be used yet
}

// Feature is what a level brings.
type Feature struct {
	Level    uint16   `json:"level"`
	Name     string   `json:"name"`
	WaitsFor []uint64 `json:"waits_for,omitempty"`
}

// ConfirmUpgrade has the cluster use what its new version brings. Afterwards no member can go back to the version before. All
// members must be upgraded and up. It succeeds, too, when there is nothing to confirm.
func (c *Client) ConfirmUpgrade(ctx context.Context) (Membership, error) {
	return c.change(ctx, "upgrade/confirm", struct{}{})
}
