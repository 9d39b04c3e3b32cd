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

// proxyConfigs returns the configurations that the page has for a program: at the root, and below /ledger.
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

// withDefaults takes out of a configuration what it says about nodes that fail.
func withDefaults(config string) string {
	return regexp.MustCompile(`max_fails=0|(proxy_next_upstream|retries|retry-on|option redispatch|inter) .*`).ReplaceAllString(config, "")
}

// nginxFrame keeps nginx in one process, and all of its files in its own folder.
const nginxFrame = `daemon off; master_process off; pid pid; error_log stderr; events {}
http { access_log off; client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path f; uwsgi_temp_path u; scgi_temp_path s;
%s}`

// behind starts a proxy in front of the cluster, and waits until it answers at this path.
func (c *cluster) behind(t *testing.T, program, config, path string) *scribe {
	p := &scribe{t: t, dir: t.TempDir(), addr: freePorts(t, 1)[0], log: &output{}, done: make(chan struct{})}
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
		_ = p.cmd.Wait() // its log says what became of it
		close(p.done)
	}()
	t.Cleanup(p.kill)
	p.addr += path
	eventually(t, func() string {
		if a, err := p.try(quick, "GET", "/readyz", nil); err != nil || a.status != 200 {
			return fmt.Sprintf("%s is not ready: %v\n%s", program, err, p.log.tail(2<<10))
		}
		return ""
	})
	return p
}
