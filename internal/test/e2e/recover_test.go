package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// recover runs scribe recover on the directory of a stopped node and requires success.
func (c *cluster) recover(p *peer, args ...string) (out string) {
	c.t.Helper()
	code, out, stderr := run(c.t, nil, "scribe", append([]string{"recover", p.dir}, args...)...)
	if code != 0 {
		c.t.Fatalf("node %d: exit %d, %s%s", p.id, code, out, stderr)
	}
	return out
}

// sharedDirStore returns settings that make all nodes share a directory as their object store.
func sharedDirStore(t *testing.T) []string {
	return append(noCompaction(), "SCRIBE_TIER_DIR="+filepath.Join(t.TempDir(), "store"), "SCRIBE_TIER_POLICY_INTERVAL=50ms")
}

// awaitPublished waits until the archive has all the entries that fill has sealed.
func (p *peer) awaitPublished() {
	p.c.t.Helper()
	eventually(p.c.t, func() string {
		var round tierResponse
		p.do("POST", "/v1/admin/tier", nil).wantStatus(200).decode(&round)
		if round.Published < 121 {
			return fmt.Sprintf("%d entries are published", round.Published)
		}
		return ""
	})
}

// wantEntriesPrefix checks that was is a prefix of is.
func wantEntriesPrefix(t testing.TB, was, is []entry) {
	t.Helper()
	if len(is) < len(was) {
		t.Fatalf("%d entries of %d", len(is), len(was))
	}
	for i := range was {
		if was[i].LeafHash != is[i].LeafHash {
			t.Fatalf("entry %d differs", i)
		}
	}
}

// TestRecoverAlone loses two of three members and recovers the ledger and its archive by the
// runbook. When the lost members return, they must be rejected and must not modify the archive.
func TestRecoverAlone(t *testing.T) {
	c := formCluster(t, clusterOptions{env: sharedDirStore(t)})
	values := c.nodes[0].fill("one")
	c.nodes[0].put("late", "in the log alone")
	values["late"] = "in the log alone"
	before := c.awaitAgreement(c.nodes...)
	c.nodes[0].awaitPublished()
	entries, was := c.nodes[0].replay(), c.nodes[0].clusterID()

	if code, _, stderr := run(t, nil, "scribe", "recover", c.nodes[0].dir, "--yes"); code != 1 || !strings.Contains(stderr, "stop it first") {
		t.Errorf("with the node running: exit %d, %s", code, stderr)
	}
	for _, p := range c.nodes {
		p.kill()
	}
	code, out, stderr := run(t, nil, "scribe", "recover", c.nodes[0].dir)
	if code != 1 || !strings.Contains(stderr, "--yes") || !strings.Contains(out, before.Root) || strings.Count(out, "left out") != 2 {
		t.Errorf("without a terminal: exit %d, %s%s", code, stderr, out)
	}
	lost := c.nodes[1:]
	dirs := []string{lost[0].dir, lost[1].dir}
	olds := [][]string{lost[0].args, lost[1].args}
	for _, p := range lost {
		p.dir += "-new"
	}
	c.nodes[0].start()
	c.runbook("recover-alone", "A majority is lost", 0, c.nodes[0]).run()

	if now := c.nodes[0].clusterID(); now == was {
		t.Error("the cluster has its old id")
	}
	for _, p := range c.nodes {
		wantEntriesPrefix(t, entries, p.replay())
		p.checkValues(values)
	}
	c.nodes[2].put("after", "x")
	eventually(t, func() string {
		if _, h := c.leader().tierHealth(); h.Problem != "" {
			return h.Problem
		}
		return ""
	})

	c.nodes[0].do("POST", "/v1/admin/tier", nil).wantStatus(200) // waits for the takeover of the archive

	// The lost nodes return at their old addresses.
	for i, p := range lost {
		p.stop()
		p.dir, p.args = dirs[i], olds[i]
	}
	lost[0].start()
	eventually(t, func() string {
		var health struct{ Detail string }
		resp, err := quickClient.Get("http://" + lost[0].addr + "/health")
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		b, err := io.ReadAll(resp.Body)
		if err != nil || json.Unmarshal(b, &health) != nil || resp.StatusCode != 503 ||
			!strings.Contains(health.Detail, "the cluster refuses this node: node 1 belongs to cluster "+c.nodes[0].clusterID()) {
			return fmt.Sprintf("status %d, %v: %s", resp.StatusCode, err, b)
		}
		return ""
	})
	lost[1].start()
	eventually(t, func() string { // the two form a majority of the old cluster
		var st clusterStatus
		if err := lost[1].getJSON("/cluster/status", &st); err != nil || st.Leader == 0 {
			return fmt.Sprintf("leader %d, %v", st.Leader, err)
		}
		return ""
	})
	c.awaitReady(lost[1])
	eventually(t, func() string {
		if _, h := lost[1].tierHealth(); !strings.Contains(h.Problem, "belongs to cluster "+c.nodes[0].clusterID()) {
			return "the old cluster's archive: " + h.Problem
		}
		return ""
	})
}

// TestRecoverMoved follows "docs/runbook.md" to give all three members new addresses without losing
// data.
func TestRecoverMoved(t *testing.T) {
	c := formCluster(t, clusterOptions{env: sharedDirStore(t)})
	values := c.nodes[1].fill("one")
	c.nodes[1].put("late", "in the log alone")
	values["late"] = "in the log alone"
	c.awaitAgreement(c.nodes...)
	entries, was := c.nodes[0].replay(), c.nodes[0].clusterID()
	for _, p := range c.nodes {
		p.kill()
		ports := freePorts(t, 2)
		p.addr, p.raft = ports[0], ports[1]
	}
	first, dir := c.nodes[0], t.TempDir()
	writeFiles(t, dir, map[string]string{"new.toml": fmt.Sprintf(`cluster.initial = "1=%s,2=%s,3=%s"`, first.raft, c.nodes[1].raft, c.nodes[2].raft)})
	awaitDiagnosis(t, "All addresses changed", "--config", dir+"/new.toml", "--data-dir", first.dir, "--endpoint", first.addr)
	for _, p := range c.nodes {
		p.args = []string{"--node-id", fmt.Sprint(p.id), "--listen", p.addr, "--raft-listen", p.raft}
		p.start()
	}
	c.runbook("recover-moved", "All addresses changed", 1, c.nodes...).run()
	for _, p := range c.nodes {
		if p.clusterID() == was {
			t.Errorf("node %d is of the old cluster", p.id)
		}
		wantEntriesPrefix(t, entries, p.replay())
		p.checkValues(values)
	}
	c.nodes[2].put("after", "x")
	c.nodes[2].awaitPublished()
}

// TestRecoverKilled kills scribe recover right after it prints its plan. Running the command again
// must succeed and preserve the ledger.
func TestRecoverKilled(t *testing.T) {
	c := formCluster(t, clusterOptions{env: smallFiles()})
	c.nodes[0].put("k", "v")
	before := c.awaitAgreement(c.nodes...)
	for _, p := range c.nodes {
		p.kill()
	}
	p, whole := c.nodes[0], c.nodes[0].dir
	for range 8 {
		p.dir = copyDir(t, whole)
		cmd := exec.Command(filepath.Join(binDir(), "scribe"), "recover", p.dir, "--yes", "--json")
		pipe, err := cmd.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		line, err := bufio.NewReader(pipe).ReadString('\n')
		if err != nil || !strings.Contains(line, before.Root) {
			t.Fatalf("%s, %v", line, err)
		}
		_ = cmd.Process.Kill() // it may have exited already
		_ = cmd.Wait()
		c.recover(p, "--yes")
		p.start()
		c.awaitReady(p)
		if st := c.awaitAgreement(p); st.Root != before.Root || st.TreeSize != before.TreeSize {
			t.Fatalf("%+v, before %+v", st, before)
		}
		p.get("/v1/kv/k").wantStatus(200).wantBody("v")
		p.kill()
	}
}

// TestRecoverInvalidDirectory checks that anything but a data directory is rejected in one line and
// left unchanged.
func TestRecoverInvalidDirectory(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"IDENTITY": "rubbish", "notes": "mine"} {
		sub := filepath.Join(dir, name)
		if err := os.MkdirAll(sub, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(sub, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		code, out, stderr := run(t, nil, "scribe", "recover", sub, "--yes")
		if code != 1 || out != "" || strings.Count(stderr, "\n") != 1 || !strings.Contains(stderr, name) && !strings.Contains(stderr, "not a data directory") {
			t.Errorf("%s: exit %d, %s%s", name, code, out, stderr)
		}
		if left, err := os.ReadDir(sub); err != nil || len(left) != 1 {
			t.Errorf("%s: %v, %v", name, left, err)
		}
	}
}
