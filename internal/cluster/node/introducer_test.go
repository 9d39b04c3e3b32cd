package node

import (
	"testing"
)

func TestIntroductionHasRegion(t *testing.T) {
	self := introduction{instance: 9, raftAddr: "a:1", httpAddr: "a:2", region: "eu"}
	if got, err := parseIntroduction(self.encode()); err != nil || got != self {
		t.Errorf("got %+v, %v", got, err)
	}
}
