package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

// Options configures the benchmark. A zero field selects the default in its comment.
type Options struct {
	Rows     []row         // default: put and get on three members
	Rounds   int           // default 5
	Half     int           // extra rounds of put and get at half of the peak rate
	Measured time.Duration // duration of each run; default 10 s
	Warm     time.Duration // unmeasured time before each run; default 1 s
	Preheat  time.Duration // unmeasured load on new clusters, after a cold window; default neither
	Conns    int           // concurrent callers; default 256
	Keys     int           // distinct keys; default 100,000
	Value    int           // value size in bytes; default 256
	Batch    int           // entries per proposal to a Raft core; default 64
	// EtcdConns is the number of gRPC connections that etcd's callers share. The default is two per
	// member.
	EtcdConns int
	Drivers   []string // from driverNames; default "etcd", "etcd-clientv3" and "scribe"
	// EtcdMember, ImmudbServer, ScribeNode and Bare are the binaries to run. By default they are built.
	EtcdMember, ImmudbServer string
	ScribeNode, Bare         string
	Before                   string    // a second scribe-node, measured as the system "before"
	Follow                   bool      // a tileReader follows Scribe in the row put
	Tenant                   bool      // Scribe's clients have a tenant's access key, if they need one
	Profile                  string    // directory for a CPU profile of each node and of the clients in each run
	Dir                      string    // for temporary data; default os.TempDir
	Log                      io.Writer // receives one line per run
}

func (o Options) withDefaults() Options {
	o.Rounds, o.Conns, o.Keys = cmp.Or(o.Rounds, 5), cmp.Or(o.Conns, 256), cmp.Or(o.Keys, 100_000)
	o.Value, o.Batch = cmp.Or(o.Value, valueBytes), cmp.Or(o.Batch, 64)
	o.Measured, o.Warm = cmp.Or(o.Measured, 10*time.Second), cmp.Or(o.Warm, time.Second)
	if len(o.Rows) == 0 {
		o.Rows = []row{{name: "put", members: 3}, {name: "get", members: 3}}
	}
	if len(o.Drivers) == 0 {
		o.Drivers = []string{"etcd", "etcd-clientv3", "scribe"}
	}
	if o.Before != "" && !slices.Contains(o.Drivers, "before") {
		o.Drivers = append(slices.Clone(o.Drivers), "before")
	}
	o.Log = cmp.Or(o.Log, io.Discard)
	return o
}

func (o Options) check() error {
	if o.Value < keyBytes || o.Value > poolBytes/2 {
		return fmt.Errorf("-value takes %d to %d bytes", keyBytes, poolBytes/2)
	}
	if min(o.Rounds, o.Half, o.Conns, o.Keys, o.Batch, o.EtcdConns) < 0 || min(o.Measured, o.Warm, o.Preheat) < 0 {
		return errors.New("no flag takes a negative number")
	}
	for _, name := range o.Drivers {
		d, err := driverNamed(name, 1, o, "")
		if err != nil {
			return err
		}
		if _, ok := d.(wrk); ok || slices.ContainsFunc(o.Rows, row.isProof) {
			if _, err := exec.LookPath("wrk"); err != nil {
				return fmt.Errorf("%s needs wrk: install the Debian package wrk", name)
			}
		}
	}
	return nil
}

// Run measures the rows in order. Adjacent rows with the same setup share their clusters.
// With an error, it returns the samples of the rows that it completed.
func Run(ctx context.Context, opts Options) ([]sample, error) {
	b := &bench{Options: opts.withDefaults(), clusters: make(map[string]*cluster)}
	err := b.check()
	if err != nil {
		return nil, err
	}
	if b.dir, err = os.MkdirTemp(b.Dir, "peers-"); err != nil {
		return nil, err
	}
	defer os.RemoveAll(b.dir)
	defer b.stop()
	for i, r := range b.Rows {
		if i > 0 && r.setup() != b.Rows[i-1].setup() {
			b.stop()
		}
		err = b.runRow(ctx, r)
		if err != nil {
			b.samples = slices.DeleteFunc(b.samples, func(s sample) bool { return s.row.atHalf() == r.atHalf() })
			break
		}
	}
	return b.samples, err
}

// bench holds the state of one Run.
type bench struct {
	Options
	dir      string
	clusters map[string]*cluster // by system
	samples  []sample
}

func (b *bench) stop() {
	for _, c := range b.clusters {
		c.procs.Stop()
	}
	clear(b.clusters)
}

func (b *bench) driversOf(r row) []string {
	return slices.DeleteFunc(slices.Clone(b.Drivers), func(name string) bool { return !takesPart(name, r) })
}

// prepare starts and fills the clusters of drivers, unless they are already running. It seals the
// nodes if the row reads from segments.
func (b *bench) prepare(ctx context.Context, r row, drivers ...string) error {
	for _, name := range drivers {
		system := systemOf(name)
		c := b.clusters[system]
		if c == nil && r.name != "raft" {
			c = &cluster{name: system}
			b.clusters[system] = c
			if err := b.start(ctx, c, r.setup()); err != nil {
				return err
			}
			fmt.Fprintf(b.Log, "%s: processes %v, clients at %v\n", system, c.pids(), c.addrs)
			if err := b.fill(ctx, c, r); err != nil {
				return fmt.Errorf("%s: fill: %w", system, err)
			}
		}
		if r.isSealed() && isNode(system) {
			if err := cmp.Or(c.procs[0].Seal(), c.awaitIdle(ctx)); err != nil {
				return err
			}
		}
	}
	return nil
}

// runRow tunes and preheats the systems where that applies, and runs the row's rounds.
func (b *bench) runRow(ctx context.Context, r row) error {
	isFirstRow := len(b.clusters) == 0
	keepsClusters := r.name != "raft" && !r.isProof()
	if keepsClusters {
		if err := b.prepare(ctx, r, b.driversOf(r)...); err != nil {
			return err
		}
	}
	if b.clusters["immudb"] != nil && takesPart("immudb", r) {
		if err := b.tuneImmudb(ctx, r); err != nil {
			return fmt.Errorf("tune immudb for %s: %w", r.id(), err)
		}
	}
	if b.Preheat > 0 && isFirstRow && keepsClusters {
		if err := b.preheat(ctx, r); err != nil {
			return err
		}
	}
	if err := b.runRounds(ctx, r, b.Rounds); err != nil {
		return err
	}
	if r.name == "put" || r.name == "get" {
		return b.runRounds(ctx, r.atHalf(), b.Half)
	}
	return nil
}

// preheat records each system's first window as cold, and then applies the row's load for Preheat.
func (b *bench) preheat(ctx context.Context, r row) error {
	cold := r
	cold.cold = true
	isWarm := make(map[string]bool) // A system can have several drivers.
	for _, name := range b.driversOf(r) {
		if isWarm[systemOf(name)] {
			continue
		}
		isWarm[systemOf(name)] = true
		l := r.load(b.Options)
		l.seed = coldSeed
		if err := b.recordWindow(ctx, 0, cold, name, l); err != nil {
			return err
		}
		l.seed, l.warm, l.measured = preheatSeed, 0, b.Preheat
		s, err := b.measure(ctx, 0, r, name, l)
		if err != nil {
			return fmt.Errorf("preheat %s: %w", name, err)
		}
		fmt.Fprintf(b.Log, "%s: preheated for %v at %.0f/s, errors %d\n", name, b.Preheat, s.rate(), s.errors)
	}
	return nil
}

// runRounds alternates the drivers, reversing their order in every other round.
func (b *bench) runRounds(ctx context.Context, r row, n int) error {
	rates := make(map[string]float64)
	if r.half {
		for _, peak := range summarize(b.samples, row{name: r.name, members: r.members}) {
			rates[peak.driver] = max(peak.rate/2, 1)
		}
	}
	if r.name == "watch" {
		n = min(n, watchRounds)
	}
	for round, name := range measure.Alternate(n, b.driversOf(r)...) {
		running := b.driversOf(r)
		if r.isProof() { // Each window has new nodes, with empty caches and the machine to themselves.
			b.stop()
			running = []string{name}
		}
		if err := b.prepare(ctx, r, running...); err != nil {
			return err
		}
		l := r.load(b.Options)
		l.rate, l.seed = rates[name], uint64(round+1)
		if err := b.recordWindow(ctx, round, r, name, l); err != nil {
			return err
		}
	}
	return nil
}

// recordWindow measures one window, logs it and adds it to the samples.
func (b *bench) recordWindow(ctx context.Context, round int, r row, name string, l load) error {
	s, err := b.measure(ctx, round, r, name, l)
	if err != nil {
		return fmt.Errorf("%s of %s: %w", r.id(), name, err)
	}
	b.samples = append(b.samples, s)
	fmt.Fprintf(b.Log, "%d %-12s %-14s %8.0f/s  p50 %8v  p99 %8v  CPU/op server %5.1f µs client %5.1f µs  "+
		"others %3.0f %% of a core  errors %d\n", round+1, r.id(), name, s.rate(), s.p50, s.p99, s.perOp(s.serverCPU),
		s.perOp(s.clientCPU), 100*(s.otherLoad()+s.idleCPU.Seconds()/s.elapsed.Seconds()), s.errors)
	if s.errors > 0 {
		fmt.Fprintf(b.Log, "  the first: %s\n", s.firstError)
	}
	return nil
}
