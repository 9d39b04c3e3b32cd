package localnode

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"syscall"
	"time"
)

const (
	startTimeout = time.Minute
	stopTimeout  = 20 * time.Second
)

// A Process is a server. The caller sets the first group of fields before starting it.
type Process struct {
	Address string      // for clients, host:port
	Dir     string      // data directory
	Env     []string    // added to the environment
	Output  io.Writer   // receives standard output and error; default os.Stderr
	TLS     *tls.Config // for clients; nil selects plain HTTP

	*os.Process
	client    *http.Client
	terminate func()
	running   context.Context // canceled with the exit status
}

// A Group is a set of processes that stop together. Its owner must call Stop, even after an error.
type Group []*Process

// Start runs program as p. When ctx ends, the process is terminated as by Stop.
func (g *Group) Start(ctx context.Context, p *Process, program string, args ...string) error {
	ctx, p.terminate = context.WithCancel(ctx)
	cmd, out := exec.CommandContext(ctx, program, args...), cmp.Or[io.Writer](p.Output, os.Stderr)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), p.Env...), out, out
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, stopTimeout
	if err := cmd.Start(); err != nil {
		return err
	}
	running, exit := context.WithCancelCause(context.Background())
	go func() {
		cmd.Wait()
		exit(fmt.Errorf("%s has exited: %v", program, cmd.ProcessState))
	}()
	p.Process, p.running, p.client = cmd.Process, running, &http.Client{Transport: &http.Transport{TLSClientConfig: p.TLS}}
	*g = append(*g, p)
	return nil
}

// Stop terminates the processes, kills those that do not exit in time, and empties the group.
func (g *Group) Stop() {
	for _, p := range *g {
		p.client.CloseIdleConnections()
		p.terminate()
	}
	for _, p := range *g {
		p.Wait()
	}
	*g = nil
}

// Err returns an error if the process has exited.
func (p *Process) Err() error { return context.Cause(p.running) }

// Wait waits for the process to exit, and returns Err.
func (p *Process) Wait() error {
	<-p.running.Done()
	return p.Err()
}

// Await polls until check succeeds or the process exits. It kills a process that takes too long.
func (p *Process) Await(check func() error) error {
	defer time.AfterFunc(startTimeout, func() { p.Kill() }).Stop()
	for err := check(); err != nil; err = check() {
		if p.Err() != nil {
			return fmt.Errorf("%w before it was ready (the limit is %v): %w", p.Err(), startTimeout, err)
		}
		time.Sleep(20 * time.Millisecond)
	}
	return nil
}

// AwaitReady waits until a GET of path succeeds or, if path is empty, a connection is accepted.
func (p *Process) AwaitReady(path string) error {
	return p.Await(func() error {
		if path != "" {
			_, err := p.Get(path)
			return err
		}
		conn, err := net.Dial("tcp4", p.Address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// FreeAddresses returns unused loopback addresses. They are below Linux's ephemeral port range,
// because the clients open hundreds of connections before the last member listens.
func FreeAddresses(n int) ([]string, error) {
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
