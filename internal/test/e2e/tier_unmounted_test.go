package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestUnmountedStoreGetsNoSegments checks that segments sealed while the store is an empty mount
// point are uploaded to the real store later.
func TestUnmountedStoreGetsNoSegments(t *testing.T) {
	store := filepath.Join(t.TempDir(), "store")
	s := start(t, options{env: append(sharedDirStore(t), "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_POLICY_MIN_AGE=0")})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s.awaitLine("object store is ready")
	must(os.Rename(store, store+".volume"))
	must(os.MkdirAll(store, 0o700))
	s.put("k", "v")
	s.seal()
	s.awaitLine("mount the folder")
	must(os.RemoveAll(store))
	must(os.Rename(store+".volume", store))
	s.awaitLine("segment uploaded and read back")
	s.evict()
	s.get("/v1/kv/k").wantStatus(200).wantBody("v")
}

// TestReadFromUnmountedStore checks that an unmounted store is reported as an outage, and that only
// an object that is missing from a mounted store is reported as corruption.
func TestReadFromUnmountedStore(t *testing.T) {
	store := filepath.Join(t.TempDir(), "store")
	s := start(t, options{env: append(sharedDirStore(t), "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_POLICY_MIN_AGE=0")})
	s.awaitLine("object store is ready")
	s.put("k", "v")
	s.seal()
	s.evict()

	testkit.NoError(t, os.Rename(store, store+".volume"))
	testkit.NoError(t, os.Mkdir(store, 0o700))
	s.get("/v1/kv/k").wantProblem(502, "cold_unavailable")
	s.get("/v1/entries").wantProblem(502, "cold_unavailable")

	testkit.NoError(t, os.Rename(filepath.Join(store+".volume", "ledger.json"), filepath.Join(store, "ledger.json")))
	s.get("/v1/kv/k").wantProblem(500, "corrupt")
}

// TestStartOnAnEmptyMountPoint checks that a restart, a scrub and a new member all refuse to use an
// empty mount point as the store until the operator claims it.
func TestStartOnAnEmptyMountPoint(t *testing.T) {
	store := filepath.Join(t.TempDir(), "store")
	o := options{dir: t.TempDir(), env: append(sharedDirStore(t), "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_POLICY_MIN_AGE=0")}
	s := start(t, o)
	s.put("k", "v")
	s.seal()
	s.do("POST", "/v1/admin/tier", nil).wantStatus(200)
	s.stop()
	if err := os.RemoveAll(store); err != nil {
		t.Fatal(err)
	}
	s = start(t, o)
	s.awaitLine("mount the folder")
	s.get("/v1/kv/k").wantStatus(200)
	s.do("POST", "/v1/admin/scrub", nil).wantStatus(502)
	joined := start(t, options{env: append(o.env, "SCRIBE_CLUSTER_LEARNER=true"), args: []string{"--join", s.url("")}})
	joined.awaitLine("mount the folder")
	joined.get("/v1/kv/k").wantStatus(200)
	if out := joined.cli(0, "scrub"); !strings.Contains(out, "1 object was NOT checked") {
		t.Errorf("scrub on a follower: %s", out)
	}
	joined.stop()
	s.stop()
	if put, _ := filepath.Glob(filepath.Join(store, "[a-z]*")); len(put) > 0 {
		t.Fatalf("files were written to the mount point: %q", put)
	}

	name := filepath.Join(o.dir, "STORE")
	b, err := os.ReadFile(name)
	if err == nil {
		err = os.WriteFile(name, append([]byte(`{"claim": "new",`), b[1:]...), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	s = start(t, o)
	s.awaitLine("object store is ready")
	s.get("/v1/kv/k").wantStatus(200)
	s.do("POST", "/v1/admin/scrub", nil).wantStatus(200)
	s.evict()
	s.get("/v1/kv/k").wantStatus(200).wantBody("v")
}
