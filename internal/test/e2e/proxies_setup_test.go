//go:build proxies

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// proxyConfigs returns the documented configurations for a proxy: one at the root and one under
// /ledger.
func proxyConfigs(t *testing.T, program string) (root, prefixed string) {
	const page = "docs/operations/proxies.md"
	blocks := regexp.MustCompile("(?s)```"+program+"\n(.*?)```").FindAllStringSubmatch(readFiles(t, page)[page], -1)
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
func (c *cluster) startProxy(t *testing.T, program, config, path string) *process {
	p := &process{t: t, dir: t.TempDir(), addr: freePorts(t, 1)[0], log: &output{}, done: make(chan struct{})}
	config = strings.ReplaceAll(config, "127.0.0.1:8080", p.addr)
	for _, n := range c.nodes {
		config = strings.ReplaceAll(config, fmt.Sprintf("10.0.0.%d:8001", n.id), n.addr)
	}
	wantLoopback(t, config)
	file := filepath.Join(p.dir, "proxy.conf")
	p.cmd = exec.Command(program, "-db", "-n", "200", "-f", file)
	if program == "nginx" {
		config, p.cmd = fmt.Sprintf(nginxFrame, config), exec.Command(program, "-e", "stderr", "-p", p.dir, "-c", file)
	}
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	p.cmd.Stdout, p.cmd.Stderr, p.cmd.SysProcAttr = p.log, p.log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = p.cmd.Wait() // its log shows the result
		close(p.done)
	}()
	t.Cleanup(p.kill)
	p.addr += path
	eventually(t, func() string {
		if a, err := p.try(quickClient, "GET", "/readyz", nil); err != nil || a.status != 200 {
			return fmt.Sprintf("%s is not ready: %v\n%s", program, err, p.log.tail(2<<10))
		}
		return ""
	})
	return p
}
