package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
)

const (
	startTime = 30 * time.Second
	restTime  = 30 * time.Second
)

// A cluster is the set of processes of one system.
type cluster struct {
	name  string
	addrs []string // client addresses, host:port
	procs localnode.Group
	credentials
}

// start runs one member, with its output and CPU profile in files next to its data directory.
func (c *cluster) start(ctx context.Context, p *localnode.Process, program string, args []string) error {
	if err := os.Mkdir(p.Dir, 0o700); err != nil {
		return err
	}
	out, err := os.Create(p.Dir + ".log")
	if err != nil {
		return err
	}
	defer out.Close()
	p.Output, p.Env = out, append(p.Env, "CPU_PROFILE="+p.Dir+".pprof")
	return c.procs.Start(ctx, p, program, args...)
}

// checkAlive returns an error with the end of the output of each member that has exited.
func (c *cluster) checkAlive() (err error) {
	for i, p := range c.procs {
		if p.Err() != nil {
			out, _ := os.ReadFile(p.Dir + ".log") // The exit is reported even without it.
			err = errors.Join(err, fmt.Errorf("%s: member %d: %w; its output: %s", c.name, i+1, p.Err(), out[max(0, len(out)-1000):]))
		}
	}
	return err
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
		if err = cmp.Or(err, errAfter); err != nil || (!forked && after-before < step*time.Duration(3+2*len(c.procs))/100) {
			return err
		}
	}
	return ctx.Err()
}

// cpu returns the total CPU time of all members.
func (c *cluster) cpu() (time.Duration, error) {
	var total time.Duration
	for _, p := range c.procs {
		t, err := processTime(p.Pid)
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
		out = append(out, p.Pid)
	}
	return out
}

func (c *cluster) signal(s os.Signal) {
	for _, p := range c.procs {
		p.Signal(s)
	}
}
