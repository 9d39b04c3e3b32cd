package main

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
)

// Below the floor, a second upgraded member would end the way back.
func TestNextUpgradeStepDependsOnTheFloor(t *testing.T) {
	for level, want := range map[uint16]string{identity.Floor - 1: identity.FloorRemedies, identity.Floor: "start the new version on node 2"} {
		upgrade := &client.Upgrade{State: "rolling", TargetLevel: level + 1, WaitsFor: []uint64{2}}
		summary := upgradeSummary(&client.Status{Level: level, Upgrade: upgrade, Members: make([]client.Member, 2)})
		if !strings.HasSuffix(summary, "Next: "+want+".") {
			t.Errorf("level %d: want the next step %q, got %q", level, want, summary)
		}
	}
}
