package e2e

import (
	"os"
	"path/filepath"
	"testing"
)

// TestUnmountedStoreGetsNoSegments: what is sealed while the store's folder is an empty mount point goes to the real store later.
func TestUnmountedStoreGetsNoSegments(t *testing.T) {
	store := filepath.Join(t.TempDir(), "store")
	s := start(t, options{env: append(onFolder(t), "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_POLICY_MIN_AGE=0")})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s.awaitLine("the object store is ready")
	must(os.Rename(store, store+".volume"))
	must(os.MkdirAll(store, 0o700))
	s.put("k", "v")
	s.seal()
	s.awaitLine("mount the folder")
	must(os.RemoveAll(store))
	must(os.Rename(store+".volume", store))
	s.awaitLine("segment uploaded and read back")
	s.evict()
	s.get("/v1/kv/k").want(200).wantBody("v")
}
