package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// nginxFrame keeps nginx in one process and all its files in its own directory.
const nginxFrame = `daemon off; master_process off; pid pid; error_log stderr; events {}
http { access_log off; client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path f; uwsgi_temp_path u; scgi_temp_path s;
%s}`

// StartProxy starts nginx or haproxy for the cluster and waits until it responds under path. In
// config, 127.0.0.1:8080 stands for the proxy, and 10.0.0.ID:8001 for a node.
func StartProxy(c *Cluster, t *testing.T, program, config, path string) *Process {
	p := &Process{T: t, Dir: t.TempDir(), Addr: FreePorts(t, 1)[0], Log: &Output{}, Done: make(chan struct{})}
	config = strings.ReplaceAll(config, "127.0.0.1:8080", p.Addr)
	for _, n := range c.Nodes {
		config = strings.ReplaceAll(config, fmt.Sprintf("10.0.0.%d:8001", n.ID), n.Addr)
	}
	WantLoopback(t, config)
	binary, err := exec.LookPath(program)
	if err != nil {
		binary = filepath.Join("/usr/sbin", program)
	}
	file := filepath.Join(p.Dir, "proxy.conf")
	p.Cmd = exec.Command(binary, "-db", "-n", "200", "-f", file)
	if program == "nginx" {
		config, p.Cmd = fmt.Sprintf(nginxFrame, config), exec.Command(binary, "-e", "stderr", "-p", p.Dir, "-c", file)
	}
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	p.Cmd.Stdout, p.Cmd.Stderr = p.Log, p.Log
	if err := p.Cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = p.Cmd.Wait() // its log shows the result
		close(p.Done)
	}()
	t.Cleanup(p.Kill)
	p.Addr += path
	Eventually(t, func() string {
		if a, err := p.Try(QuickClient, "GET", "/readyz", nil); err != nil || a.Status != 200 {
			return fmt.Sprintf("%s is not ready: %v\n%s", program, err, p.Log.Tail(2<<10))
		}
		return ""
	})
	return p
}
