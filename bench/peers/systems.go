package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
)

// start runs the members of a system, each with its own data directory. The caller must stop the
// cluster, even after an error.
func (b *bench) start(ctx context.Context, c *cluster, s setup) error {
	n := s.members
	program, err := b.program(ctx, c.name)
	if err != nil {
		return err
	}
	ports, err := localnode.FreeAddresses(2 * n)
	if err != nil {
		return err
	}
	parent, err := os.MkdirTemp(b.dir, c.name)
	if err != nil {
		return err
	}
	c.addrs = ports[:n]
	if s.secure {
		if c.credentials, err = createCredentials(parent, n); err != nil {
			return err
		}
	}
	if c.name == "immudb" {
		if err := c.createImmudbSecrets(filepath.Join(parent, signingKeyFile)); err != nil {
			return err
		}
	}
	var args []string
	var ready string
	for i, addr := range c.addrs {
		p := &localnode.Process{Address: addr, Dir: filepath.Join(parent, strconv.Itoa(i+1)), TLS: c.tls}
		if s.secure {
			p.Env = c.secureEnv(parent, i)
		}
		args, ready = b.arguments(c, i, p, ports[n:])
		if err := c.start(ctx, p, program, args); err != nil {
			return err
		}
	}
	for i := 0; i < n && err == nil; i++ {
		err = errors.Join(c.procs[i].AwaitReady(ready), c.checkAlive())
	}
	if err != nil || !s.secure {
		return err
	}
	return c.addWriter(ctx, b.Tenant)
}

// arguments returns the command line of member i, and its readiness path.
func (b *bench) arguments(c *cluster, i int, p *localnode.Process, peers []string) (args []string, ready string) {
	switch c.name {
	case "etcd":
		if c.tls == nil { // with TLS, the port serves only gRPC
			ready = "/health"
		}
		return []string{"-name", fmt.Sprintf("m%d", i+1), "-client", p.URL(), "-peer", c.url(peers[i]),
			"-initial-cluster", localnode.ListMembers("m%d="+c.url("%s"), peers), "-data-dir", p.Dir}, ready
	case "immudb":
		_, port, _ := strings.Cut(p.Address, ":")
		return []string{"-port", port, "-data-dir", p.Dir}, ""
	case "redis":
		host, port, _ := strings.Cut(p.Address, ":")
		return []string{"--bind", host, "--port", port, "--dir", p.Dir, "--appendonly", "yes", "--appendfsync", "always", "--save", ""}, ""
	case "bare":
		return []string{"-listen", p.Address, "-value", strconv.Itoa(b.Value)}, ""
	}
	return p.NodeFlags(i, peers), "/readyz"
}

// program returns the binary of a system.
func (b *bench) program(ctx context.Context, system string) (string, error) {
	switch system {
	case "etcd":
		return build(ctx, b.EtcdMember, "bench/peers/etcd-member")
	case "immudb":
		return build(ctx, b.ImmudbServer, "bench/peers/immudb-server")
	case "bare":
		return build(ctx, b.Bare, "bench/bare")
	case "redis":
		program, err := exec.LookPath("redis-server")
		if err != nil {
			return "", fmt.Errorf("%w: install the Debian package redis-server", err)
		}
		return program, nil
	case "before":
		if b.Before == "" {
			return "", errors.New("the driver named before requires a scribe-node binary: set -before")
		}
		return b.Before, nil
	}
	return build(ctx, b.ScribeNode, "cmd/scribe-node")
}

// build compiles a package of the enclosing source tree, unless a binary was given. The result
// stays in .bin/peers for the next run.
func build(ctx context.Context, given, pkg string) (string, error) {
	if given != "" {
		return given, nil
	}
	root, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "github.com/scribe-ledger/scribe").Output()
	if err != nil {
		return "", fmt.Errorf("build %s: go list: %w; run this in the source tree, or specify the binary", pkg, err)
	}
	dir := strings.TrimSpace(string(root))
	program := filepath.Join(dir, ".bin", "peers", filepath.Base(pkg))
	out, err := exec.CommandContext(ctx, "go", "build", "-C", filepath.Join(dir, pkg), "-mod=readonly", "-buildvcs=false",
		"-tags", "profile", "-o", program).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("build %s: %w: %s", pkg, err, out)
	}
	return program, nil
}
