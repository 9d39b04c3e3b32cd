package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// nginxFrame keeps nginx in one process and all its files in its own directory.
const nginxFrame = `daemon off; master_process off; pid pid; error_log stderr; events {}
http { access_log off; client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path f; uwsgi_temp_path u; scgi_temp_path s;
%s}`

// LaunchProgram starts a third-party program without waiting. It is killed when the test ends.
func LaunchProgram(t testing.TB, cmd *exec.Cmd) *Process {
	p := &Process{T: t, Cmd: cmd, Log: &Output{}, Done: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = p.Log, p.Log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = cmd.Wait() // its log shows the result
		close(p.Done)
	}()
	t.Cleanup(p.Kill)
	return p
}

// LaunchProxy starts nginx or haproxy without waiting. For nginx, config is the http block.
func LaunchProxy(t *testing.T, program, config string) *Process {
	WantLoopback(t, config)
	binary, err := exec.LookPath(program)
	if err != nil {
		binary = filepath.Join("/usr/sbin", program)
	}

	dir := t.TempDir()
	file := filepath.Join(dir, "proxy.conf")
	cmd := exec.Command(binary, "-db", "-n", "200", "-f", file)
	if program == "nginx" {
		config, cmd = fmt.Sprintf(nginxFrame, config), exec.Command(binary, "-e", "stderr", "-p", dir, "-c", file)
	}
	SaveText(t, file, config)

	p := LaunchProgram(t, cmd)
	p.Dir = dir
	return p
}

// StartProxy starts nginx or haproxy for the cluster and waits until it responds under path. In
// config, 127.0.0.1:8080 stands for the proxy, and 10.0.0.ID:8001 for a node.
func StartProxy(c *Cluster, t *testing.T, program, config, path string) *Process {
	addr := FreePorts(t, 1)[0]
	config = strings.ReplaceAll(config, "127.0.0.1:8080", addr)
	for _, n := range c.Nodes {
		config = strings.ReplaceAll(config, fmt.Sprintf("10.0.0.%d:8001", n.ID), n.Addr)
	}

	p := LaunchProxy(t, program, config)
	p.Addr = addr + path
	Eventually(t, func() string {
		if a, err := p.Try(QuickClient, "GET", "/readyz", nil); err != nil || a.Status != 200 {
			return fmt.Sprintf("%s is not ready: %v\n%s", program, err, p.Log.Tail(2<<10))
		}
		return ""
	})
	return p
}
