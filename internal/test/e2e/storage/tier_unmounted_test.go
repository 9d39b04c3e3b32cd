package storage

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestUnmountedStoreGetsNoSegments checks that segments sealed while the store is an empty mount
// point are uploaded to the real store later.
func TestUnmountedStoreGetsNoSegments(t *testing.T) {
	t.Parallel()
	store := filepath.Join(t.TempDir(), "store")
	s := e2e.Start(t, e2e.Options{Env: append(e2e.SharedDirStore(t), "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_POLICY_MIN_AGE=0")})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s.AwaitLine("object store is ready")
	must(os.Rename(store, store+".volume"))
	must(os.MkdirAll(store, 0o700))
	s.Put("k", "v")
	s.Seal()
	s.AwaitLine("mount the folder")
	must(os.RemoveAll(store))
	must(os.Rename(store+".volume", store))
	s.AwaitLine("segment uploaded and read back")
	s.Evict()
	s.Get("/v1/kv/k").WantStatus(200).WantBody("v")
}

// TestReadFromUnmountedStore checks that an unmounted store is reported as an outage, and that only
// an object that is missing from a mounted store is reported as corruption.
func TestReadFromUnmountedStore(t *testing.T) {
	t.Parallel()
	store := filepath.Join(t.TempDir(), "store")
	s := e2e.Start(t, e2e.Options{Env: append(e2e.SharedDirStore(t), "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_POLICY_MIN_AGE=0")})
	s.AwaitLine("object store is ready")
	s.Put("k", "v")
	s.Seal()
	s.Evict()

	testkit.NoError(t, os.Rename(store, store+".volume"))
	testkit.NoError(t, os.Mkdir(store, 0o700))
	s.Get("/v1/kv/k").WantProblem(502, "cold_unavailable")
	s.Get("/v1/entries").WantProblem(502, "cold_unavailable")

	testkit.NoError(t, os.Rename(filepath.Join(store+".volume", "ledger.json"), filepath.Join(store, "ledger.json")))
	s.Get("/v1/kv/k").WantProblem(500, "corrupt")
}

// TestStartOnAnEmptyMountPoint checks that a restart, a scrub and a new member all refuse to use an
// empty mount point as the store until the operator claims it.
func TestStartOnAnEmptyMountPoint(t *testing.T) {
	t.Parallel()
	store := filepath.Join(t.TempDir(), "store")
	o := e2e.Options{Dir: t.TempDir(), Env: append(e2e.SharedDirStore(t), "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_POLICY_MIN_AGE=0")}
	s := e2e.Start(t, o)
	s.Put("k", "v")
	s.Seal()
	s.Do("POST", "/v1/admin/tier", nil).WantStatus(200)
	s.Stop()
	if err := os.RemoveAll(store); err != nil {
		t.Fatal(err)
	}
	s = e2e.Start(t, o)
	s.AwaitLine("mount the folder")
	s.Get("/v1/kv/k").WantStatus(200)
	s.Do("POST", "/v1/admin/scrub", nil).WantStatus(502)
	joined := e2e.Start(t, e2e.Options{Env: append(o.Env, "SCRIBE_CLUSTER_LEARNER=true"), Args: []string{"--join", s.URL("")}})
	joined.AwaitLine("mount the folder")
	joined.Get("/v1/kv/k").WantStatus(200)
	if out := joined.CLI(0, "scrub"); !strings.Contains(out, "1 object was NOT checked") {
		t.Errorf("scrub on a follower: %s", out)
	}
	joined.Stop()
	s.Stop()
	if put, _ := filepath.Glob(filepath.Join(store, "[a-z]*")); len(put) > 0 {
		t.Fatalf("files were written to the mount point: %q", put)
	}

	name := filepath.Join(o.Dir, "STORE")
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, append([]byte(`{"claim": "new",`), b[1:]...), 0o600); err != nil {
		t.Fatal(err)
	}
	s = e2e.Start(t, o)
	s.AwaitLine("object store is ready")
	s.Get("/v1/kv/k").WantStatus(200)
	s.Do("POST", "/v1/admin/scrub", nil).WantStatus(200)
	s.Evict()
	s.Get("/v1/kv/k").WantStatus(200).WantBody("v")
}
