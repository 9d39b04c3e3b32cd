package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	startTime = 30 * time.Second
	restTime  = 30 * time.Second
	stopTime  = 20 * time.Second
)

// A cluster is the set of processes of one system.
type cluster struct {
	name  string
	addrs []string // client addresses, host:port
	procs []*proc
	credentials
}

// A proc is one member's process. exited is closed once it has been waited for.
type proc struct {
	cmd     *exec.Cmd
	dir     string
	log     string
	profile string // path of the node's CPU profile
	exited  chan struct{}
}

// start runs one member with its data in dir and its output in a file next to dir.
func (c *cluster) start(dir, program string, args, env []string) error {
	p := &proc{cmd: exec.Command(program, args...), dir: dir, log: dir + ".log", profile: dir + ".pprof", exited: make(chan struct{})}
	p.cmd.Env = slices.Concat(os.Environ(), env, []string{"CPU_PROFILE=" + p.profile})
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	out, err := os.Create(p.log)
	if err != nil {
		return err
	}
	defer out.Close()
	p.cmd.Stdout, p.cmd.Stderr = out, out
	if err := p.cmd.Start(); err != nil {
		return err
	}
	c.procs = append(c.procs, p)
	go func() {
		p.cmd.Wait()
		close(p.exited)
	}()
	return nil
}

// awaitReady waits until all members respond to path with 200 or, if path is empty, accept a
// connection.
func (c *cluster) awaitReady(path string) error {
	client := http.Client{Timeout: time.Second, Transport: &http.Transport{TLSClientConfig: c.tls}}
	defer client.CloseIdleConnections()
	deadline := time.Now().Add(startTime)
	for i, addr := range c.addrs {
		for !c.isResponding(&client, addr, path) {
			err := c.checkAlive()
			if err == nil && time.Now().After(deadline) {
				err = fmt.Errorf("%s: member %d is not ready after %v; its output: %s", c.name, i+1, startTime, c.procs[i].tail())
			}
			if err != nil {
				return err
			}
			time.Sleep(20 * time.Millisecond)
		}
	}
	return nil
}

func (c *cluster) isResponding(client *http.Client, addr, path string) bool {
	if path == "" {
		conn, err := net.DialTimeout("tcp4", addr, client.Timeout)
		return err == nil && conn.Close() == nil
	}
	resp, err := client.Get(c.url(addr) + path)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	io.Copy(io.Discard, resp.Body)
	return resp.StatusCode == http.StatusOK
}

// checkAlive returns an error if a member's process has exited.
func (c *cluster) checkAlive() error {
	for i, p := range c.procs {
		select {
		case <-p.exited:
			return fmt.Errorf("%s: member %d has exited; its output: %s", c.name, i+1, p.tail())
		default:
		}
	}
	return nil
}

// awaitIdle waits up to restTime for the members to finish their background work. A member is idle
// when it has no child process and uses little more CPU than its heartbeats need.
func (c *cluster) awaitIdle(ctx context.Context) error {
	const step = 100 * time.Millisecond
	for began := time.Now(); time.Since(began) < restTime && ctx.Err() == nil; {
		before, err := c.cpu()
		time.Sleep(step)
		after, errAfter := c.cpu()
		forked := slices.ContainsFunc(c.pids(), func(pid int) bool {
			running, _ := children(pid) // cpu reports the error.
			return len(running) > 0
		})
		if err = cmp.Or(err, errAfter); err != nil || !forked && after-before < step*time.Duration(3+2*len(c.procs))/100 {
			return err
		}
	}
	return ctx.Err()
}

// cpu returns the total CPU time of all members.
func (c *cluster) cpu() (time.Duration, error) {
	var total time.Duration
	for _, p := range c.procs {
		t, err := processTime(p.cmd.Process.Pid)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", c.name, err)
		}
		total += t
	}
	return total, nil
}

func (c *cluster) pids() []int {
	var out []int
	for _, p := range c.procs {
		out = append(out, p.cmd.Process.Pid)
	}
	return out
}

func (c *cluster) signal(s os.Signal) {
	for _, p := range c.procs {
		p.cmd.Process.Signal(s)
	}
}

// stop terminates all members and kills those that do not exit in time.
func (c *cluster) stop() {
	c.signal(syscall.SIGTERM)
	late := time.After(stopTime)
	for _, p := range c.procs {
		select {
		case <-p.exited:
		case <-late:
			p.cmd.Process.Kill()
			<-p.exited
			late = time.After(0)
		}
	}
}

// tail returns the end of the process's output.
func (p *proc) tail() string {
	b, err := os.ReadFile(p.log)
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(string(b[max(0, len(b)-1000):]))
}

// freePorts returns unused loopback addresses. They are below Linux's ephemeral port range, because
// the clients open hundreds of connections before the last member listens.
func freePorts(n int) ([]string, error) {
	const lowest, highest = 20_000, 32_000
	var out []string
	for range 10 * n {
		l, err := net.Listen("tcp4", fmt.Sprintf("127.0.0.1:%d", lowest+rand.IntN(highest-lowest)))
		if err != nil {
			continue
		}
		defer l.Close()
		if out = append(out, l.Addr().String()); len(out) == n {
			return out, nil
		}
	}
	return nil, fmt.Errorf("cannot find %d free ports between %d and %d", n, lowest, highest)
}
