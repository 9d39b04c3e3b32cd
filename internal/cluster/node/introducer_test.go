package node

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
)

func TestIntroductionOmitsRegionBelowLevel(t *testing.T) {
	self := introduction{instance: 9, raftAddr: "a:1", httpAddr: "a:2", region: "eu"}
	for level, want := range map[uint16]string{identity.LevelRegions - 1: "", identity.LevelRegions: "eu"} {
		sent := self.forLevel(level)
		if got, err := parseIntroduction(sent.encode()); err != nil || got.region != want {
			t.Errorf("level %d: region %q, %v", level, got.region, err)
		}
	}
}
