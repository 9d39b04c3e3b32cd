package doctor

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
)

// Below the floor, a second upgraded member would end the way back.
func TestAdviceOnUpgradeDependsOnTheFloor(t *testing.T) {
	const nextNode = "Install the newer version on that node"
	for level, want := range map[uint16]string{identity.Floor - 1: identity.FloorRemedies, identity.Floor: nextNode} {
		members := []client.Member{{NodeID: 1, Role: "voter", Level: new(level + 1)}, {NodeID: 2, Role: "voter", Level: new(level)}}
		report := Diagnose(Facts{Nodes: []Node{{
			Health: &Health{Health: client.Health{Status: "ok", NodeID: 1, Leader: 1}},
			Status: &client.Status{NodeID: 1, ClusterID: "c", Leader: 1, Level: level, Members: members, Upgrade: &client.Upgrade{State: "rolling"}},
		}}})

		text := strings.Join(strings.Fields(report.String()), " ")
		if !strings.Contains(text, want) || (level < identity.Floor && strings.Contains(text, nextNode)) {
			t.Errorf("level %d: want only %q, got:\n%s", level, want, report)
		}
	}
}
