package httpapi

import (
	"context"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// upgradeJSON is the upgrade progress in /cluster/status.
type upgradeJSON struct {
	State    string        `json:"state"`
	Target   uint16        `json:"target_level"`
	WaitsFor []uint64      `json:"waits_for,omitempty"`
	Features []featureJSON `json:"features,omitempty"`
}

type featureJSON struct {
	Level    uint16   `json:"level"`
	Name     string   `json:"name"`
	WaitsFor []uint64 `json:"waits_for,omitempty"`
}

func upgradeOf(u nodeapi.Upgrade) upgradeJSON {
	out := upgradeJSON{State: u.State, Target: u.Target, WaitsFor: u.WaitsFor}
	for _, f := range u.Features {
		out.Features = append(out.Features, featureJSON(f))
	}
	return out
}

// confirmUpgrade serves POST /cluster/upgrade/confirm. The operation is irreversible, so a body
// with any fields is rejected.
func (h clusterHandler) confirmUpgrade(c *call) error {
	body, err := c.body.readAll(maxChangeBody, func() error { return badRequest("an upgrade confirmation must not have a body") })
	if err != nil {
		return err
	}
	if len(body) > 0 {
		if err := request.DecodeObject(body, func(*request.Scanner, string) (bool, error) { return false, nil }); err != nil {
			return err
		}
	}
	return h.applyChange(c, "confirm upgrade", changeRequest{}, func(ctx context.Context) (uint64, error) {
		return 0, h.backend.Member.Cluster.ConfirmUpgrade(ctx)
	})
}

// checkLevel rejects a request unless the cluster has reached the level that a feature needs.
func (c *call) checkLevel(level uint16, feature string) error {
	if level == 0 || c.backend.Status.Status().Level >= level {
		return nil
	}
	// The upgrade may have been confirmed on another member.
	if err := c.read.awaitConsistency(&query{}); err != nil {
		return err
	}
	if c.backend.Status.Status().Level >= level {
		return nil
	}
	return badRequest(feature + " requires a cluster at feature level " + strconv.Itoa(int(level)) + "; see scribe upgrade")
}
