package docs

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestClusterPages runs each page's test:cluster blocks in one shell against a three-node cluster.
func TestClusterPages(t *testing.T) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	c.AwaitMembers(c.Nodes, c.Nodes...)
	var addrs []string // pairs of documented and actual addresses
	for i, p := range c.Nodes {
		addrs = append(addrs, fmt.Sprintf("http://127.0.0.1:%d", 8001+i), "http://"+p.Addr)
	}
	marked := 0
	for page := range e2e.ReadPages(t) {
		lines := e2e.Commands(t, page, "cluster")
		if len(lines) == 0 {
			continue
		}
		marked++
		script := "set -e -x\ncurl() { command curl --silent --show-error --fail-with-body \"$@\"; }\n" +
			strings.NewReplacer(addrs...).Replace(strings.Join(lines, "\n"))
		cmd := exec.Command("bash", "-c", script)
		cmd.Dir, cmd.Env = filepath.Dir(e2e.BinDir()), e2e.CleanEnv()
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Errorf("%s: %v\n%s", page, err, out)
		}
		t.Logf("%s\n%s", page, out)
		if page == firstClusterPage && !strings.Contains(string(out), "hello, cluster") {
			t.Errorf("a value written to one node was not read from another:\n%s", out)
		}
	}
	if marked < 2 {
		t.Errorf("%d pages have commands for a cluster", marked)
	}
}

// TestBootstrapPages bootstraps one cluster with the command lines from two pages, replacing the
// documented addresses with loopback addresses.
func TestBootstrapPages(t *testing.T) {
	blocks, ports := e2e.ShellBlocks(t), e2e.FreePorts(t, 2)
	var nodes []*e2e.Process
	for i, page := range []string{"docs/getting-started/first-cluster.md", "docs/operations/cluster.md", firstClusterPage} {
		at := slices.IndexFunc(blocks[page], func(b e2e.ShellBlock) bool { return b.Test == "founding" })
		if at < 0 || len(blocks[page][at].Lines) != 1 {
			t.Fatalf("%s has no one-line block that bootstraps a cluster", page)
		}
		line := strings.Replace(blocks[page][at].Lines[0], "--node-id 1 --listen 10.0.0.1", fmt.Sprintf("--node-id %d --listen 10.0.0.%[1]d", i+1), 1)
		line = strings.NewReplacer("10.0.0.", "127.0.78.", " /", " ./",
			":8001", strings.TrimPrefix(ports[0], "127.0.0.1"), ":9001", strings.TrimPrefix(ports[1], "127.0.0.1")).Replace(line)
		e2e.WantLoopback(t, line)
		// The shell drops the flags that the harness adds.
		nodes = append(nodes, e2e.Launch(t, e2e.Options{Cwd: t.TempDir(), Env: e2e.SmallFiles(), Wrap: []string{"sh", "-c", "exec " + e2e.BinDir() + "/" + line}}))
	}
	for _, s := range nodes {
		s.AwaitReady()
	}
	if out, err := nodes[0].Shell(".bin/scribe put k founded && .bin/scribe get k --endpoint " + nodes[1].Addr); err != nil || !strings.HasSuffix(out, "founded") {
		t.Errorf("%v\n%s", err, out)
	}
}
