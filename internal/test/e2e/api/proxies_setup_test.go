//go:build proxies

package api

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// proxyConfigs returns the documented configurations for a proxy: one at the root and one under
// /ledger.
func proxyConfigs(t *testing.T, program string) (root, prefixed string) {
	const page = "docs/operations/proxies.md"
	blocks := regexp.MustCompile("(?s)```"+program+"\n(.*?)```").FindAllStringSubmatch(e2e.ReadFiles(t, page)[page], -1)
	if len(blocks) != 2 {
		t.Fatalf("%s has %d blocks for %s", page, len(blocks), program)
	}
	root, prefixed = blocks[0][1], blocks[1][1]
	if program == "nginx" {
		return root, regexp.MustCompile(`location / \{[^}]*\}`).ReplaceAllLiteralString(root, prefixed)
	}
	return root, root + prefixed
}

// withDefaults removes the settings for failing nodes from a configuration.
func withDefaults(config string) string {
	return regexp.MustCompile(`max_fails=0|(proxy_next_upstream|retries|retry-on|option redispatch|inter) .*`).ReplaceAllString(config, "")
}

// nginxFrame keeps nginx in one process and all its files in its own directory.
const nginxFrame = `daemon off; master_process off; pid pid; error_log stderr; events {}
http { access_log off; client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path f; uwsgi_temp_path u; scgi_temp_path s;
%s}`

// startProxy starts a proxy for the cluster and waits until it responds under path.
func startProxy(c *e2e.Cluster, t *testing.T, program, config, path string) *e2e.Process {
	p := &e2e.Process{T: t, Dir: t.TempDir(), Addr: e2e.FreePorts(t, 1)[0], Log: &e2e.Output{}, Done: make(chan struct{})}
	config = strings.ReplaceAll(config, "127.0.0.1:8080", p.Addr)
	for _, n := range c.Nodes {
		config = strings.ReplaceAll(config, fmt.Sprintf("10.0.0.%d:8001", n.ID), n.Addr)
	}
	e2e.WantLoopback(t, config)
	file := filepath.Join(p.Dir, "proxy.conf")
	p.Cmd = exec.Command(program, "-db", "-n", "200", "-f", file)
	if program == "nginx" {
		config, p.Cmd = fmt.Sprintf(nginxFrame, config), exec.Command(program, "-e", "stderr", "-p", p.Dir, "-c", file)
	}
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	p.Cmd.Stdout, p.Cmd.Stderr, p.Cmd.SysProcAttr = p.Log, p.Log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := p.Cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = p.Cmd.Wait() // its log shows the result
		close(p.Done)
	}()
	t.Cleanup(p.Kill)
	p.Addr += path
	e2e.Eventually(t, func() string {
		if a, err := p.Try(e2e.QuickClient, "GET", "/readyz", nil); err != nil || a.Status != 200 {
			return fmt.Sprintf("%s is not ready: %v\n%s", program, err, p.Log.Tail(2<<10))
		}
		return ""
	})
	return p
}
