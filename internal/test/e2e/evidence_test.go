package e2e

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
)

// newSeededCluster configures nodes that discover each other through seeds.
func newSeededCluster(t *testing.T, nodes int, env ...string) *cluster {
	c := newDiscoveryCluster(t, nodes, env...)
	var seeds []string
	for _, p := range c.nodes {
		seeds = append(seeds, p.raft)
	}
	c.opts.env = append(c.opts.env, "SCRIBE_DISCOVERY_SEEDS="+strings.Join(seeds, ","))
	return c
}

// newPublishedStore returns a directory store with the archive of a stopped ledger that holds "pay".
func newPublishedStore(t *testing.T) string {
	store := t.TempDir()
	s := start(t, options{env: []string{"SCRIBE_TIER_DIR=" + store}})
	s.put("pay", "4200")
	s.do("POST", "/v1/admin/seal", nil).wantStatus(200)
	s.do("POST", "/v1/admin/tier", nil).wantStatus(200)
	s.stop()
	return store
}

// TestEmptyNodesWaitBesideAnArchive bootstraps in every way beside a used store, and then restores
// as the nodes advise.
func TestEmptyNodesWaitBesideAnArchive(t *testing.T) {
	t.Parallel()
	for name, configure := range map[string]func(*testing.T) *cluster{
		"alone":     func(t *testing.T) *cluster { return newDiscoveryCluster(t, 1) },
		"bootstrap": func(t *testing.T) *cluster { return newSeededCluster(t, 1, "SCRIBE_CLUSTER_BOOTSTRAP=true") },
		"list":      func(t *testing.T) *cluster { return newCluster(t, clusterOptions{}) },
		"discovery": func(t *testing.T) *cluster { return newSeededCluster(t, 3, expectThree) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store, c := newPublishedStore(t), configure(t)
			before := fingerprintDir(t, store)
			c.opts.env = append(c.opts.env, "SCRIBE_TIER_DIR="+store)
			c.startAll()
			for _, p := range c.nodes {
				p.awaitSeeking("--restore-from dir:" + store)
			}
			if _, out, _ := run(t, nil, "scribe", "doctor", "--endpoint", c.nodes[0].url("")); !strings.Contains(out, "--restore-from STORE") {
				t.Errorf("doctor does not advise a restore:\n%s", out)
			}
			for _, p := range c.nodes {
				p.stop()
			}
			if !maps.Equal(before, fingerprintDir(t, store)) {
				t.Error("the waiting nodes changed the store")
			}
			c.opts.env = append(c.opts.env, "SCRIBE_ARCHIVE_RESTORE_FROM="+store)
			c.startAll()
			c.awaitOneLedger(len(c.nodes), c.nodes...)
			c.nodes[0].get("/v1/kv/pay").wantBody("4200")
		})
	}
}

func TestNoBootstrapAfterTheStoreDisappears(t *testing.T) {
	t.Parallel()
	store := newPublishedStore(t)
	c := newDiscoveryCluster(t, 1, "SCRIBE_TIER_DIR="+store)
	c.startAll()
	c.nodes[0].awaitSeeking("--restore-from")
	if err := os.Rename(store, filepath.Join(t.TempDir(), "unmounted")); err != nil {
		t.Fatal(err)
	}
	c.nodes[0].awaitSeeking("is now empty or missing")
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
	c := newDiscoveryCluster(t, 1, "SCRIBE_TIER_BACKEND=s3", "SCRIBE_TIER_S3_BUCKET=ledger", "SCRIBE_TIER_S3_REGION=us-east-1",
		"SCRIBE_TIER_S3_ENDPOINT="+s3.URL, "SCRIBE_TIER_S3_PATH_STYLE=true", "SCRIBE_TIER_S3_ACCESS_KEY_ID=id", "SCRIBE_TIER_S3_SECRET_ACCESS_KEY=secret")
	c.startAll()
	c.nodes[0].awaitSeeking("is known to hold none")
	status.Store(http.StatusNotFound)
	c.awaitReady(c.nodes...)
}

// TestRestoreSettingIsHarmlessLater restores three nodes with identical settings, and then restarts
// them and replaces a disk.
func TestRestoreSettingIsHarmlessLater(t *testing.T) {
	t.Parallel()
	c := newSeededCluster(t, 3, expectThree, "SCRIBE_ARCHIVE_RESTORE_FROM="+newPublishedStore(t))
	c.startAll()
	c.awaitOneLedger(3, c.nodes...)
	wiped, restarted, kept := c.nodes[0], c.nodes[1], c.nodes[2]
	kept.put("later", "yes")
	restarted.stop()
	restarted.start()
	c.awaitOneLedger(3, c.nodes...)
	wiped.stop()
	wiped.wipe()
	wiped.start()
	wiped.awaitSeeking("scribe leave")
	if code, _, problem := run(t, nil, "scribe", "leave", fmt.Sprint(wiped.id), "--endpoint", kept.url("")); code != 0 {
		t.Fatal(problem)
	}
	c.awaitOneLedger(3, c.nodes...)
	wiped.get("/v1/kv/pay").wantBody("4200")
	wiped.get("/v1/kv/later").wantBody("yes")
}

// TestRestoredNodeTakesMembers joins nodes without a store to a node that reads a backup. A node
// that is then told to restore finds them through its seeds, and leaves the store alone.
func TestRestoredNodeTakesMembers(t *testing.T) {
	t.Parallel()
	store, c := newPublishedStore(t), newSeededCluster(t, 4)
	members, late := c.nodes[:3], c.nodes[3]
	restore := []string{"SCRIBE_CLUSTER_BOOTSTRAP=true", "SCRIBE_ARCHIVE_RESTORE_FROM=" + store}
	members[0].start(restore...)
	members[1].start(expectThree)
	members[2].start(expectThree)
	c.awaitOneLedger(3, members...)
	members[2].get("/v1/kv/pay").wantBody("4200")

	before := fingerprintDir(t, store)
	late.start(append(restore, "SCRIBE_TIER_DIR="+store)...)
	late.awaitSeeking("already belongs to cluster")
	if !maps.Equal(before, fingerprintDir(t, store)) {
		t.Error("the rejected node changed the store")
	}
}

// TestRestoredDirectoriesStartOneLedger runs scribe restore on two machines with the same settings.
func TestRestoredDirectoriesStartOneLedger(t *testing.T) {
	t.Parallel()
	store, c := newPublishedStore(t), newSeededCluster(t, 2, "SCRIBE_CLUSTER_EXPECT=2")
	first, second := c.nodes[0], c.nodes[1]
	for _, p := range c.nodes {
		if code, _, problem := run(t, nil, "scribe", "restore", store, p.dir); code != 0 {
			t.Fatal(problem)
		}
	}
	if code, out, _ := run(t, nil, "scribe", "fsck", first.dir); code != 0 || strings.Contains(out, "LOCATION") {
		t.Errorf("fsck exits with %d, or advises removing the location:\n%s", code, out)
	}
	first.start()
	c.awaitReady(first)
	second.start()
	second.awaitSeeking("would create a second ledger")
	second.stop()
	second.wipe()
	second.start()
	c.awaitOneLedger(2, c.nodes...)
	first.stop() // only the first start is checked
	first.start()
	c.awaitOneLedger(2, c.nodes...)
	second.get("/v1/kv/pay").wantBody("4200")
}

// TestCopiesAreRejected starts copies of a member that joined, with and without the original.
func TestCopiesAreRejected(t *testing.T) {
	t.Parallel()
	c := formCluster(t, clusterOptions{nodes: 1})
	leader, original := c.nodes[0], c.addJoiner(c.nodes[0])
	original.start("SCRIBE_CLUSTER_LEARNER=true")
	c.awaitReady(original)
	original.stop()
	renamed, beside, unrecorded, moved := copyDir(t, original.dir), copyDir(t, original.dir), copyDir(t, original.dir), copyDir(t, original.dir)
	if err := os.Remove(filepath.Join(unrecorded, "LOCATION")); err != nil {
		t.Fatal(err)
	}
	wantRejected := func(reason string, o options) {
		t.Helper()
		o.args = append(o.args, "--node-id", "2")
		if s := launch(t, o); s.wait() == 0 || !strings.Contains(s.log.String(), reason) {
			t.Fatalf("no %q in:\n%s", reason, s.log)
		}
	}
	wantRejected("cluster.former_name", options{dir: renamed, args: []string{"--cluster-name", "staging"}})

	original.start()
	c.awaitReady(original)
	found := "a copy of the node that was found running at " + original.raft
	wantRejected(found, options{dir: beside})
	wantRejected(found, options{dir: unrecorded}) // only the leader can tell
	wantRejected("is running at "+original.raft, options{args: []string{"--join", leader.addr}})
	leader.put("later", "yes")
	original.get("/v1/kv/later").wantBody("yes")

	original.stop()
	wantRejected(found, options{dir: beside})
	wantRejected(found, options{dir: unrecorded})
	s := start(t, options{dir: moved, args: []string{"--node-id", "2"}})
	s.member = true
	s.get("/v1/kv/later").wantBody("yes")
}

// TestCloneALedger follows docs/operations/backup.md.
func TestCloneALedger(t *testing.T) {
	t.Parallel()
	production := start(t, options{args: []string{"--cluster-name", "production"}, env: []string{"SCRIBE_TIER_DIR=" + t.TempDir()}})
	production.put("pay", "4200")
	backup, dir := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "data")
	for _, args := range [][]string{{"backup", backup, "--endpoint", production.url("")}, {"restore", backup, dir}} {
		if code, _, problem := run(t, nil, "scribe", args...); code != 0 {
			t.Fatal(problem)
		}
	}
	staging := start(t, options{dir: dir, args: []string{"--cluster-name", "staging"}, env: []string{"SCRIBE_TIER_DIR=" + t.TempDir()}})
	staging.get("/v1/kv/pay").wantBody("4200")
	clusters, origins := map[string]bool{}, map[string]bool{}
	for _, s := range []*process{production, staging} {
		s.do("PUT", "/v1/kv/pay?wait=checkpoint", []byte(s.addr))
		s.do("POST", "/v1/admin/seal", nil).wantStatus(200)
		s.do("POST", "/v1/admin/tier", nil).wantStatus(200)
		var st clusterStatus
		if err := (&peer{process: s}).getJSON("/cluster/status", &st); err != nil {
			t.Fatal(err)
		}
		origin, _, _ := strings.Cut(string(s.get("/checkpoint").body), "\n")
		clusters[st.ClusterID], origins[origin] = true, true
	}
	production.get("/v1/kv/pay").wantBody(production.addr)
	if len(clusters) != 2 || len(origins) != 2 {
		t.Errorf("clusters %v, origins %v", clusters, origins)
	}
}
