package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestClusterPages runs each page's test:cluster blocks in one shell against a three-node cluster.
func TestClusterPages(t *testing.T) {
	c := formCluster(t, clusterOptions{})
	c.awaitMembers(c.nodes, c.nodes...)
	var addrs []string // pairs of documented and actual addresses
	for i, p := range c.nodes {
		addrs = append(addrs, fmt.Sprintf("http://127.0.0.1:%d", 8001+i), "http://"+p.addr)
	}
	marked := 0
	for page := range readPages(t) {
		lines := commands(t, page, "cluster")
		if len(lines) == 0 {
			continue
		}
		marked++
		script := "set -e -x\ncurl() { command curl --silent --show-error --fail-with-body \"$@\"; }\n" +
			strings.NewReplacer(addrs...).Replace(strings.Join(lines, "\n"))
		cmd := exec.Command("bash", "-c", script)
		cmd.Dir, cmd.Env = filepath.Dir(binDir()), cleanEnv()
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
	blocks, ports := shellBlocks(t), freePorts(t, 2)
	var nodes []*process
	for i, page := range []string{"docs/getting-started/first-cluster.md", "docs/operations/cluster.md", firstClusterPage} {
		at := slices.IndexFunc(blocks[page], func(b shellBlock) bool { return b.test == "founding" })
		if at < 0 || len(blocks[page][at].lines) != 1 {
			t.Fatalf("%s has no one-line block that bootstraps a cluster", page)
		}
		line := strings.Replace(blocks[page][at].lines[0], "--node-id 1 --listen 10.0.0.1", fmt.Sprintf("--node-id %d --listen 10.0.0.%[1]d", i+1), 1)
		line = strings.NewReplacer("10.0.0.", "127.0.78.", " /", " ./",
			":8001", strings.TrimPrefix(ports[0], "127.0.0.1"), ":9001", strings.TrimPrefix(ports[1], "127.0.0.1")).Replace(line)
		wantLoopback(t, line)
		// The shell drops the flags that the harness adds.
		nodes = append(nodes, launch(t, options{cwd: t.TempDir(), env: smallFiles(), wrap: []string{"sh", "-c", "exec " + binDir() + "/" + line}}))
	}
	for _, s := range nodes {
		s.awaitReady()
	}
	if out, err := nodes[0].shell(".bin/scribe put k founded && .bin/scribe get k --endpoint " + nodes[1].addr); err != nil || !strings.HasSuffix(out, "founded") {
		t.Errorf("%v\n%s", err, out)
	}
}

// wantLoopback fails the test if text, taken from a page, contains a non-loopback address.
func wantLoopback(t *testing.T, text string) {
	t.Helper()
	for _, addr := range regexp.MustCompile(`[\w.-]+:\d+`).FindAllString(text, -1) {
		if !strings.HasPrefix(addr, "127.") {
			t.Fatalf("%s is not a loopback address:\n%s", addr, text)
		}
	}
}
