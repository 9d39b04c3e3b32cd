package client

import (
	"testing"

	"github.com/scribe-ledger/scribe/tlog"
)

func TestDistantBundlesAreDropped(t *testing.T) {
	var b provenBundles
	prove := func(index uint64) { b.addRun(bundleName{index: index}, []tlog.Record{{Seq: index}}) }
	isKept := func(index uint64) bool { return b.get(bundleName{index: index}) != nil }
	prove(0)
	prove(keptBundles - 1)
	if !isKept(0) || !isKept(keptBundles-1) {
		t.Fatal("a near bundle was dropped")
	}
	prove(keptBundles)
	if isKept(0) || !isKept(keptBundles-1) || !isKept(keptBundles) {
		t.Fatal("the cache does not hold exactly the near bundles")
	}
}
