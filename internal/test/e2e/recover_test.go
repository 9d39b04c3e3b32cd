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

// recover runs the command on the directory of a node that is down, which must succeed.
func (c *cluster) recover(p *peer, args ...string) (out string) {
	c.t.Helper()
	code, out, stderr := run(c.t, nil, "scribe", append([]string{"recover", p.dir}, args...)...)
	if code != 0 {
		c.t.Fatalf("node %d: exit %d, %s%s", p.id, code, out, stderr)
	}
	return out
}

// onFolder has all nodes of a cluster share a folder as their object store.
func onFolder(t *testing.T) []string {
	return append(unmerged(), "SCRIBE_TIER_DIR="+filepath.Join(t.TempDir(), "store"), "SCRIBE_TIER_POLICY_INTERVAL=50ms")
}

// published waits until the archive has all that the node has sealed.
func (p *peer) published() {
	p.c.t.Helper()
	eventually(p.c.t, func() string {
		var round tierAnswer
		p.do("POST", "/v1/admin/tier", nil).want(200).decode(&round)
		if round.Published < 121 {
			return fmt.Sprintf("%d entries are published", round.Published)
		}
		return ""
	})
}

// sameBeginning fails unless a ledger begins with these entries.
func sameBeginning(t testing.TB, was, is []entry) {
	t.Helper()
	if len(is) < len(was) {
		t.Fatalf("%d entries of %d", len(is), len(was))
	}
	for i := range was {
		if was[i].LeafHash != is[i].LeafHash {
			t.Fatalf("entry %d is another one", i)
		}
	}
}

// TestRecoverAlone: two of three are lost, and the runbook brings the ledger back, with its archive. When the lost ones come
// back after all, they are told that they do not belong here, and leave the archive alone.
func TestRecoverAlone(t *testing.T) {
	c := formCluster(t, clusterOptions{env: onFolder(t)})
	values := c.nodes[0].fill("one")
	c.nodes[0].put("late", "in the log alone")
	values["late"] = "in the log alone"
	before := c.awaitAgreement(c.nodes...)
	c.nodes[0].published()
	entries, was := c.nodes[0].replay(), c.nodes[0].cluster()

	if code, _, stderr := run(t, nil, "scribe", "recover", c.nodes[0].dir, "--yes"); code != 1 || !strings.Contains(stderr, "stop it first") {
		t.Errorf("beside its node: exit %d, %s", code, stderr)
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

	if now := c.nodes[0].cluster(); now == was {
		t.Error("the cluster has its old id")
	}
	for _, p := range c.nodes {
		sameBeginning(t, entries, p.replay())
		p.readsBack(values)
	}
	c.nodes[2].put("after", "x")
	eventually(t, func() string {
		if _, h := c.leader().tierHealth(); h.Problem != "" {
			return h.Problem
		}
		return ""
	})

	// The lost machines come back, at their old addresses.
	for i, p := range lost {
		p.stop()
		p.dir, p.args = dirs[i], olds[i]
	}
	lost[0].start()
	eventually(t, func() string {
		var health struct{ Detail string }
		resp, err := quick.Get("http://" + lost[0].addr + "/health")
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		b, err := io.ReadAll(resp.Body)
		if err != nil || json.Unmarshal(b, &health) != nil || resp.StatusCode != 503 ||
			!strings.Contains(health.Detail, "the cluster refuses this node: node 1 belongs to cluster "+c.nodes[0].cluster()) {
			return fmt.Sprintf("status %d, %v: %s", resp.StatusCode, err, b)
		}
		return ""
	})
	lost[1].start()
	eventually(t, func() string { // two of them are a majority of what was
		var st clusterStatus
		if err := lost[1].ask("/cluster/status", &st); err != nil || st.Leader == 0 {
			return fmt.Sprintf("leader %d, %v", st.Leader, err)
		}
		return ""
	})
	c.awaitReady(lost[1])
	eventually(t, func() string {
		if _, h := lost[1].tierHealth(); !strings.Contains(h.Problem, "belongs to cluster "+c.nodes[0].cluster()) {
			return "the old cluster's archive: " + h.Problem
		}
		return ""
	})
}

// TestRecoverMoved: all three get new addresses by "docs/runbook.md", and go on with everything.
func TestRecoverMoved(t *testing.T) {
	c := formCluster(t, clusterOptions{env: onFolder(t)})
	values := c.nodes[1].fill("one")
	c.nodes[1].put("late", "in the log alone")
	values["late"] = "in the log alone"
	c.awaitAgreement(c.nodes...)
	entries, was := c.nodes[0].replay(), c.nodes[0].cluster()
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
		if p.cluster() == was {
			t.Errorf("node %d is of the old cluster", p.id)
		}
		sameBeginning(t, entries, p.replay())
		p.readsBack(values)
	}
	c.nodes[2].put("after", "x")
	c.nodes[2].published()
}

// TestRecoverKilled kills the command at the moment when it has said what it will do and begins to do it. The directory then
// starts as it was or as it is to be, and the command ends well when it is run again.
func TestRecoverKilled(t *testing.T) {
	c := formCluster(t, clusterOptions{env: small()})
	c.nodes[0].put("k", "v")
	before := c.awaitAgreement(c.nodes...)
	for _, p := range c.nodes {
		p.kill()
	}
	p, whole := c.nodes[0], c.nodes[0].dir
	for range 8 {
		p.dir = copyDir(t, whole)
		cmd := exec.Command(filepath.Join(programs(), "scribe"), "recover", p.dir, "--yes", "--json")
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
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()
		c.recover(p, "--yes")
		p.start()
		c.awaitReady(p)
		if st := c.awaitAgreement(p); st.Root != before.Root || st.TreeSize != before.TreeSize {
			t.Fatalf("%+v, before %+v", st, before)
		}
		p.get("/v1/kv/k").want(200).wantBody("v")
		p.kill()
	}
}

// TestRecoverRubbish: what is no data directory is refused in one line, and stays as it is.
func TestRecoverRubbish(t *testing.T) {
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
		if code != 1 || out != "" || strings.Count(stderr, "\n") != 1 || !strings.Contains(stderr, name) && !strings.Contains(stderr, "no data directory") {
			t.Errorf("%s: exit %d, %s%s", name, code, out, stderr)
		}
		if left, err := os.ReadDir(sub); err != nil || len(left) != 1 {
			t.Errorf("%s: %v, %v", name, left, err)
		}
	}
}
