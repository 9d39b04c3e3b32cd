package reconcile

import "testing"

func TestFullCompanionCacheStartsAgain(t *testing.T) {
	var c companionCache
	isCached := func(seq uint64) bool {
		_, ok := c.get(seq)
		return ok
	}
	c.put(0, maxCachedVersions, companionSet{})
	c.put(maxCachedVersions, maxCachedVersions+1, companionSet{})
	if !isCached(0) || !isCached(maxCachedVersions) {
		t.Fatal("the cache has started again too early")
	}
	c.put(maxCachedVersions+1, maxCachedVersions+2, companionSet{})
	if isCached(0) || !isCached(maxCachedVersions+1) {
		t.Fatal("the cache does not hold only the last write")
	}
}
