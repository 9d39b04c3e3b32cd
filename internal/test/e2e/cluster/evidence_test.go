package cluster

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// newSeededCluster configures nodes that discover each other through seeds.
func newSeededCluster(t *testing.T, nodes int, env ...string) *e2e.Cluster {
	c := e2e.NewDiscoveryCluster(t, nodes, env...)
	var seeds []string
	for _, p := range c.Nodes {
		seeds = append(seeds, p.Raft)
	}
	c.Opts.Env = append(c.Opts.Env, "SCRIBE_DISCOVERY_SEEDS="+strings.Join(seeds, ","))
	return c
}

// newPublishedStore returns a directory store with the archive of a stopped ledger that holds "pay".
func newPublishedStore(t *testing.T) string {
	store := t.TempDir()
	s := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_TIER_DIR=" + store}})
	s.Put("pay", "4200")
	s.Do("POST", "/v1/admin/seal", nil).WantStatus(200)
	s.Do("POST", "/v1/admin/tier", nil).WantStatus(200)
	s.Stop()
	return store
}

// TestEmptyNodesWaitBesideAnArchive bootstraps in every way beside a used store, and then restores
// as the nodes advise.
func TestEmptyNodesWaitBesideAnArchive(t *testing.T) {
	t.Parallel()
	for name, configure := range map[string]func(*testing.T) *e2e.Cluster{
		"alone":     func(t *testing.T) *e2e.Cluster { return e2e.NewDiscoveryCluster(t, 1) },
		"bootstrap": func(t *testing.T) *e2e.Cluster { return newSeededCluster(t, 1, "SCRIBE_CLUSTER_BOOTSTRAP=true") },
		"list":      func(t *testing.T) *e2e.Cluster { return e2e.NewCluster(t, e2e.ClusterOptions{}) },
		"discovery": func(t *testing.T) *e2e.Cluster { return newSeededCluster(t, 3, expectThree) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store, c := newPublishedStore(t), configure(t)
			before := e2e.FingerprintDir(t, store)
			c.Opts.Env = append(c.Opts.Env, "SCRIBE_TIER_DIR="+store)
			c.StartAll()
			for _, p := range c.Nodes {
				p.AwaitSeeking("--restore-from dir:" + store)
			}
			if _, out, _ := e2e.Run(t, nil, "scribe", "doctor", "--endpoint", c.Nodes[0].URL("")); !strings.Contains(out, "--restore-from STORE") {
				t.Errorf("doctor does not advise a restore:\n%s", out)
			}
			for _, p := range c.Nodes {
				p.Stop()
			}
			if !maps.Equal(before, e2e.FingerprintDir(t, store)) {
				t.Error("the waiting nodes changed the store")
			}
			c.Opts.Env = append(c.Opts.Env, "SCRIBE_ARCHIVE_RESTORE_FROM="+store)
			c.StartAll()
			c.AwaitOneLedger(len(c.Nodes), c.Nodes...)
			c.Nodes[0].Get("/v1/kv/pay").WantBody("4200")
		})
	}
}

func TestNoBootstrapAfterTheStoreDisappears(t *testing.T) {
	t.Parallel()
	store := newPublishedStore(t)
	c := e2e.NewDiscoveryCluster(t, 1, "SCRIBE_TIER_DIR="+store)
	c.StartAll()
	c.Nodes[0].AwaitSeeking("--restore-from")
	if err := os.Rename(store, filepath.Join(t.TempDir(), "unmounted")); err != nil {
		t.Fatal(err)
	}
	c.Nodes[0].AwaitSeeking("is now empty or missing")
}

func TestNoBootstrapUntilTheStoreResponds(t *testing.T) {
	t.Parallel()
	var status atomic.Int32
	status.Store(http.StatusForbidden)
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/xml")
		code := int(status.Load())
		w.WriteHeader(code)
		name := map[int]string{http.StatusForbidden: "AccessDenied", http.StatusNotFound: "NoSuchKey"}[code]
		_, _ = w.Write([]byte("<Error><Code>" + name + "</Code></Error>"))
	}))
	t.Cleanup(s3.Close)
	c := e2e.NewDiscoveryCluster(t, 1, "SCRIBE_TIER_BACKEND=s3", "SCRIBE_TIER_S3_BUCKET=ledger", "SCRIBE_TIER_S3_REGION=us-east-1",
		"SCRIBE_TIER_S3_ENDPOINT="+s3.URL, "SCRIBE_TIER_S3_PATH_STYLE=true", "SCRIBE_TIER_S3_ACCESS_KEY_ID=id", "SCRIBE_TIER_S3_SECRET_ACCESS_KEY=secret")
	c.StartAll()
	c.Nodes[0].AwaitSeeking("is known to hold none")
	status.Store(http.StatusNotFound)
	c.AwaitReady(c.Nodes...)
}

// TestRestoreSettingIsHarmlessLater restores three nodes with identical settings, and then restarts
// them and replaces a disk.
func TestRestoreSettingIsHarmlessLater(t *testing.T) {
	t.Parallel()
	c := newSeededCluster(t, 3, expectThree, "SCRIBE_ARCHIVE_RESTORE_FROM="+newPublishedStore(t))
	c.StartAll()
	c.AwaitOneLedger(3, c.Nodes...)
	wiped, restarted, kept := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	kept.Put("later", "yes")
	restarted.Stop()
	restarted.Start()
	c.AwaitOneLedger(3, c.Nodes...)
	wiped.Stop()
	wiped.Wipe()
	wiped.Start()
	wiped.AwaitSeeking("scribe leave")
	if code, _, problem := e2e.Run(t, nil, "scribe", "leave", fmt.Sprint(wiped.ID), "--endpoint", kept.URL("")); code != 0 {
		t.Fatal(problem)
	}
	c.AwaitOneLedger(3, c.Nodes...)
	wiped.Get("/v1/kv/pay").WantBody("4200")
	wiped.Get("/v1/kv/later").WantBody("yes")
}

// TestRestoredNodeTakesMembers joins nodes without a store to a node that reads a backup. A node
// that is then told to restore finds them through its seeds, and leaves the store alone.
func TestRestoredNodeTakesMembers(t *testing.T) {
	t.Parallel()
	store, c := newPublishedStore(t), newSeededCluster(t, 4)
	members, late := c.Nodes[:3], c.Nodes[3]
	restore := []string{"SCRIBE_CLUSTER_BOOTSTRAP=true", "SCRIBE_ARCHIVE_RESTORE_FROM=" + store}
	members[0].Start(restore...)
	members[1].Start(expectThree)
	members[2].Start(expectThree)
	c.AwaitOneLedger(3, members...)
	members[2].Get("/v1/kv/pay").WantBody("4200")

	before := e2e.FingerprintDir(t, store)
	late.Start(append(restore, "SCRIBE_TIER_DIR="+store)...)
	late.AwaitSeeking("already belongs to cluster")
	if !maps.Equal(before, e2e.FingerprintDir(t, store)) {
		t.Error("the rejected node changed the store")
	}
}

// TestRestoredDirectoriesStartOneLedger runs scribe restore on two machines with the same settings.
func TestRestoredDirectoriesStartOneLedger(t *testing.T) {
	t.Parallel()
	store, c := newPublishedStore(t), newSeededCluster(t, 2, "SCRIBE_CLUSTER_EXPECT=2")
	first, second := c.Nodes[0], c.Nodes[1]
	for _, p := range c.Nodes {
		if code, _, problem := e2e.Run(t, nil, "scribe", "restore", store, p.Dir); code != 0 {
			t.Fatal(problem)
		}
	}
	if code, out, _ := e2e.Run(t, nil, "scribe", "fsck", first.Dir); code != 0 || strings.Contains(out, "LOCATION") {
		t.Errorf("fsck exits with %d, or advises removing the location:\n%s", code, out)
	}
	first.Start()
	c.AwaitReady(first)
	second.Start()
	second.AwaitSeeking("would create a second ledger")
	second.Stop()
	second.Wipe()
	second.Start()
	c.AwaitOneLedger(2, c.Nodes...)
	first.Stop() // only the first start is checked
	first.Start()
	c.AwaitOneLedger(2, c.Nodes...)
	second.Get("/v1/kv/pay").WantBody("4200")
}

// TestCopiesAreRejected starts copies of a member that joined, with and without the original.
func TestCopiesAreRejected(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1})
	leader, original := c.Nodes[0], c.AddJoiner(c.Nodes[0])
	original.Start("SCRIBE_CLUSTER_LEARNER=true")
	c.AwaitReady(original)
	original.Stop()
	renamed, beside, unrecorded, moved := e2e.CopyDir(t, original.Dir), e2e.CopyDir(t, original.Dir), e2e.CopyDir(t, original.Dir), e2e.CopyDir(t, original.Dir)
	if err := os.Remove(filepath.Join(unrecorded, "LOCATION")); err != nil {
		t.Fatal(err)
	}
	wantRejected := func(reason string, o e2e.Options) {
		t.Helper()
		o.Args = append(o.Args, "--node-id", "2")
		if s := e2e.Launch(t, o); s.Wait() == 0 || !strings.Contains(s.Log.String(), reason) {
			t.Fatalf("no %q in:\n%s", reason, s.Log)
		}
	}
	wantRejected("cluster.former_name", e2e.Options{Dir: renamed, Args: []string{"--cluster-name", "staging"}})

	original.Start()
	c.AwaitReady(original)
	found := "a copy of the node that was found running at " + original.Raft
	wantRejected(found, e2e.Options{Dir: beside})
	wantRejected(found, e2e.Options{Dir: unrecorded}) // only the leader can tell
	wantRejected("is running at "+original.Raft, e2e.Options{Args: []string{"--join", leader.Addr}})
	leader.Put("later", "yes")
	original.Get("/v1/kv/later").WantBody("yes")

	original.Stop()
	wantRejected(found, e2e.Options{Dir: beside})
	wantRejected(found, e2e.Options{Dir: unrecorded})
	s := e2e.Start(t, e2e.Options{Dir: moved, Args: []string{"--node-id", "2"}})
	s.Member = true
	s.Get("/v1/kv/later").WantBody("yes")
}

// TestCloneALedger follows docs/operations/backup.md.
func TestCloneALedger(t *testing.T) {
	t.Parallel()
	production := e2e.Start(t, e2e.Options{Args: []string{"--cluster-name", "production"}, Env: []string{"SCRIBE_TIER_DIR=" + t.TempDir()}})
	production.Put("pay", "4200")
	backup, dir := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "data")
	for _, args := range [][]string{{"backup", backup, "--endpoint", production.URL("")}, {"restore", backup, dir}} {
		if code, _, problem := e2e.Run(t, nil, "scribe", args...); code != 0 {
			t.Fatal(problem)
		}
	}
	staging := e2e.Start(t, e2e.Options{Dir: dir, Args: []string{"--cluster-name", "staging"}, Env: []string{"SCRIBE_TIER_DIR=" + t.TempDir()}})
	staging.Get("/v1/kv/pay").WantBody("4200")
	clusters, origins := map[string]bool{}, map[string]bool{}
	for _, s := range []*e2e.Process{production, staging} {
		s.Do("PUT", "/v1/kv/pay?wait=checkpoint", []byte(s.Addr))
		s.Do("POST", "/v1/admin/seal", nil).WantStatus(200)
		s.Do("POST", "/v1/admin/tier", nil).WantStatus(200)
		var st e2e.ClusterStatus
		if err := (&e2e.Peer{Process: s}).GetJSON("/cluster/status", &st); err != nil {
			t.Fatal(err)
		}
		origin, _, _ := strings.Cut(string(s.Get("/checkpoint").Body), "\n")
		clusters[st.ClusterID], origins[origin] = true, true
	}
	production.Get("/v1/kv/pay").WantBody(production.Addr)
	if len(clusters) != 2 || len(origins) != 2 {
		t.Errorf("clusters %v, origins %v", clusters, origins)
	}
}
