package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"syscall"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/bench/peers/cores"
)

// A sample is one run of one driver.
type sample struct {
	outcome
	round  int
	row    row
	driver string
	// CPU time during the measurement window: of the loaded cluster, of this process and its
	// children, of the idle clusters, and of the whole machine.
	serverCPU, clientCPU, idleCPU, machineCPU time.Duration
	// afterCPU is the cluster's CPU time from the end of the run until it became idle.
	afterCPU time.Duration
}

// otherLoad returns the fraction of one core that was used outside the clusters and the client.
// Part of it is the kernel's networking. Large differences between runs indicate other processes.
func (s sample) otherLoad() float64 {
	return max(0, (s.machineCPU-s.serverCPU-s.clientCPU-s.idleCPU).Seconds()/s.elapsed.Seconds())
}

func (s sample) rate() float64 { return float64(s.ops) / s.elapsed.Seconds() }

// perOp returns microseconds per request.
func (s sample) perOp(d time.Duration) float64 {
	return float64(d.Microseconds()) / float64(max(s.ops, 1))
}

// measure runs one window of l on the cluster of the named driver, and waits until it is idle.
func (b *bench) measure(ctx context.Context, round int, r row, name string, l load) (sample, error) {
	s := sample{round: round, row: r, driver: name}
	if r.name == "raft" {
		err := b.measureCore(&s)
		return s, cmp.Or(err, ctx.Err())
	}
	c := b.clusters[systemOf(name)]
	d, err := b.driverOn(c, r, name)
	if err != nil {
		return s, err
	}
	profiled := b.Profile != "" && c.name == "scribe"
	var clientProfile bytes.Buffer
	if profiled {
		c.signal(syscall.SIGUSR1)
		if err := pprof.StartCPUProfile(&clientProfile); err != nil {
			return s, err
		}
	}
	var edges []usage
	l.addrs, l.credentials = c.addrs, c.credentials
	l.edge = func() { edges = append(edges, b.usage(c)) }
	s.outcome, err = d.run(l)
	if profiled {
		pprof.StopCPUProfile()
	}
	if err == nil && profiled {
		prefix := filepath.Join(b.Profile, fmt.Sprintf("%s-round%d", r.id(), round+1))
		err = c.collectProfiles(prefix, clientProfile.Bytes())
	}
	if err == nil {
		err = c.awaitIdle(ctx)
	}
	for _, c := range b.clusters {
		err = cmp.Or(c.checkAlive(), err)
	}
	if err != nil {
		return s, err
	}
	begin, end, rested := edges[0], edges[1], b.usage(c)
	s.serverCPU, s.clientCPU = end.server-begin.server, end.client-begin.client
	s.idleCPU, s.machineCPU = end.idle-begin.idle, end.machine-begin.machine
	s.afterCPU = rested.server - end.server
	return s, cmp.Or(begin.err, end.err, rested.err)
}

// driverOn is like driverFor, but adds the tileReader of -follow to the load on c.
func (b *bench) driverOn(c *cluster, r row, name string) (driver, error) {
	d, err := driverFor(r, name, b.Options, b.dir)
	if err != nil {
		return nil, err
	}
	if b.Follow && isNode(c.name) && r.name == "put" {
		return &tileReader{driver: d, node: c.procs[0], log: b.Log}, nil
	}
	return d, nil
}

// usage is one reading of the CPU times. A sample holds the differences between two.
type usage struct {
	server, client, idle, machine time.Duration
	err                           error
}

func (b *bench) usage(loaded *cluster) usage {
	u := usage{client: ownTime()}
	u.machine, _, u.err = measure.MachineTime()
	for _, c := range b.clusters {
		t, err := c.cpu()
		u.err = cmp.Or(u.err, err)
		if c == loaded {
			u.server = t
		} else {
			u.idle += t
		}
	}
	return u
}

// measureCore runs one window with three Raft cores in this process, whose CPU time counts as the
// server's.
func (b *bench) measureCore(s *sample) error {
	found := cores.Scribe
	if s.driver == "etcd" {
		found = cores.Etcd
	}
	g, err := found(b.Batch, b.Value)
	if err != nil {
		return err
	}
	runtime.GC()
	if _, err := g.Run(b.Warm); err != nil {
		return err
	}
	began, begin := time.Now(), b.usage(nil)
	s.ops, err = g.Run(b.Measured)
	end := b.usage(nil)
	s.elapsed, s.serverCPU, s.machineCPU = time.Since(began), end.client-begin.client, end.machine-begin.machine
	return cmp.Or(err, begin.err, end.err)
}

// collectProfiles stops the nodes' CPU profiles and moves them to files whose names start with
// prefix. It stores the profile of the clients beside them.
func (c *cluster) collectProfiles(prefix string, clients []byte) error {
	c.signal(syscall.SIGUSR2)
	deadline := time.Now().Add(5 * time.Second)
	for i, p := range c.procs {
		file := p.Dir + ".pprof"
		data, err := os.ReadFile(file)
		for ; err != nil; data, err = os.ReadFile(file) {
			if time.Now().After(deadline) {
				return fmt.Errorf("-profile needs a scribe-node that was built with -tags profile: %w", err)
			}
			time.Sleep(10 * time.Millisecond)
		}
		if err := errors.Join(os.Remove(file), os.MkdirAll(filepath.Dir(prefix), 0o755),
			os.WriteFile(fmt.Sprintf("%s-node%d.pprof", prefix, i+1), data, 0o644)); err != nil {
			return err
		}
	}
	return os.WriteFile(prefix+"-clients.pprof", clients, 0o644)
}
