package cluster

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// awaitPublished waits until the archive has all the entries that fill has sealed.
func awaitPublished(p *e2e.Peer) {
	p.C.T.Helper()
	e2e.Eventually(p.C.T, func() string {
		var round e2e.TierResponse
		p.Do("POST", "/v1/admin/tier", nil).WantStatus(200).Decode(&round)
		if round.Published < 121 {
			return fmt.Sprintf("%d entries are published", round.Published)
		}
		return ""
	})
}

// wantEntriesPrefix checks that was is a prefix of is.
func wantEntriesPrefix(t testing.TB, was, is []e2e.Entry) {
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

// TestRecoverAlone loses two of three members and recovers the ledger and its archive. When the
// lost members return, they must be fenced.
func TestRecoverAlone(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: e2e.SharedDirStore(t)})
	values := c.Nodes[0].Fill("one")
	c.Nodes[0].Put("late", "in the log alone")
	values["late"] = "in the log alone"
	before := c.AwaitAgreement(c.Nodes...)
	awaitPublished(c.Nodes[0])
	entries, was := c.Nodes[0].Replay(), c.Nodes[0].ClusterID()

	if code, _, stderr := e2e.Run(t, nil, "scribe", "recover", c.Nodes[0].Dir, "--yes"); code != 1 || !strings.Contains(stderr, "stop it first") {
		t.Errorf("with the node running: exit %d, %s", code, stderr)
	}
	for _, p := range c.Nodes {
		p.Kill()
	}
	code, out, stderr := e2e.Run(t, nil, "scribe", "recover", c.Nodes[0].Dir)
	if code != 1 || !strings.Contains(stderr, "--yes") || !strings.Contains(out, before.Root) || strings.Count(out, "left out") != 2 {
		t.Errorf("without a terminal: exit %d, %s%s", code, stderr, out)
	}
	lost := c.Nodes[1:]
	dirs := []string{lost[0].Dir, lost[1].Dir}
	olds := [][]string{lost[0].Args, lost[1].Args}
	for _, p := range lost {
		p.Dir += "-new"
	}
	c.Nodes[0].Start()
	e2e.AwaitDiagnosis(t, "A majority is lost", "--endpoint", c.Nodes[0].Addr)
	c.Nodes[0].Kill()
	c.Recover(c.Nodes[0], "--yes")
	c.Nodes[0].Start()
	for _, p := range lost {
		c.AwaitReady(c.RunningNodes()...)
		p.Args = []string{"--node-id", fmt.Sprint(p.ID), "--listen", p.Addr, "--raft-listen", p.Raft, "--join", c.Nodes[0].Addr}
		p.Start()
	}
	c.AwaitReady(c.Nodes...)
	c.AwaitAgreement(c.Nodes...)

	if now := c.Nodes[0].ClusterID(); now == was {
		t.Error("the cluster has its old id")
	}
	for _, p := range c.Nodes {
		wantEntriesPrefix(t, entries, p.Replay())
		p.CheckValues(values)
	}
	c.Nodes[2].Put("after", "x")
	e2e.Eventually(t, func() string {
		if _, h := c.Leader().TierHealth(); h.Problem != "" {
			return h.Problem
		}
		return ""
	})

	c.Nodes[0].Do("POST", "/v1/admin/tier", nil).WantStatus(200) // waits for the takeover of the archive

	// The lost nodes return at their old addresses.
	for i, p := range lost {
		p.Stop()
		p.Dir, p.Args = dirs[i], olds[i]
	}
	for _, p := range lost {
		p.Start()
	}
	awaitCondition(t, "fenced_by_recovery", lost...)
}

// TestRecoverMoved follows "docs/runbook.md" to give all three members new addresses without losing
// data.
func TestRecoverMoved(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: e2e.SharedDirStore(t)})
	values := c.Nodes[1].Fill("one")
	c.Nodes[1].Put("late", "in the log alone")
	values["late"] = "in the log alone"
	c.AwaitAgreement(c.Nodes...)
	entries, was := c.Nodes[0].Replay(), c.Nodes[0].ClusterID()
	for _, p := range c.Nodes {
		p.Kill()
		ports := e2e.FreePorts(t, 2)
		p.Addr, p.Raft = ports[0], ports[1]
	}
	first, dir := c.Nodes[0], t.TempDir()
	e2e.WriteFiles(t, dir, map[string]string{"new.toml": fmt.Sprintf(`cluster.initial = "1=%s,2=%s,3=%s"`, first.Raft, c.Nodes[1].Raft, c.Nodes[2].Raft)})
	e2e.AwaitDiagnosis(t, "All addresses changed", "--config", dir+"/new.toml", "--data-dir", first.Dir, "--endpoint", first.Addr)
	for _, p := range c.Nodes {
		p.Args = []string{"--node-id", fmt.Sprint(p.ID), "--listen", p.Addr, "--raft-listen", p.Raft}
		p.Start()
	}
	c.Runbook("recover-moved", "All addresses changed", 1, c.Nodes...).Run()
	for _, p := range c.Nodes {
		if p.ClusterID() == was {
			t.Errorf("node %d is of the old cluster", p.ID)
		}
		wantEntriesPrefix(t, entries, p.Replay())
		p.CheckValues(values)
	}
	c.Nodes[2].Put("after", "x")
	awaitPublished(c.Nodes[2])
}

// TestRecoverKilled kills scribe recover right after it prints its plan. Running the command again
// must succeed and preserve the ledger.
func TestRecoverKilled(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: e2e.SmallFiles()})
	c.Nodes[0].Put("k", "v")
	before := c.AwaitAgreement(c.Nodes...)
	for _, p := range c.Nodes {
		p.Kill()
	}
	p, whole := c.Nodes[0], c.Nodes[0].Dir
	for range 8 {
		p.Dir = e2e.CopyDir(t, whole)
		cmd := exec.Command(filepath.Join(e2e.BinDir(), "scribe"), "recover", p.Dir, "--yes", "--json")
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
		c.Recover(p, "--yes")
		p.Start()
		c.AwaitReady(p)
		if st := c.AwaitAgreement(p); st.Root != before.Root || st.TreeSize != before.TreeSize {
			t.Fatalf("%+v, before %+v", st, before)
		}
		p.Get("/v1/kv/k").WantStatus(200).WantBody("v")
		p.Kill()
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
		code, out, stderr := e2e.Run(t, nil, "scribe", "recover", sub, "--yes")
		if code != 1 || out != "" || strings.Count(stderr, "\n") != 1 || !strings.Contains(stderr, name) && !strings.Contains(stderr, "not a data directory") {
			t.Errorf("%s: exit %d, %s%s", name, code, out, stderr)
		}
		if left, err := os.ReadDir(sub); err != nil || len(left) != 1 {
			t.Errorf("%s: %v, %v", name, left, err)
		}
	}
}
