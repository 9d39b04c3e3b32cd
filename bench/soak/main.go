package main

import (
	"cmp"
	"context"
	"flag"
	"io"
	"log"
	"os"
	"os/signal"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

const (
	callers = 64
	// burstTurns is how often the node and the bare handler alternate in a burst.
	burstTurns = 4
)

type options struct {
	node, bare, dir      string
	total, period, burst time.Duration
	rate, keys           int
}

func main() {
	log.SetFlags(0)
	log.SetPrefix("soak: ")
	var o options
	flag.StringVar(&o.node, "node", ".bin/scribe-node", "the scribe-node `program`")
	flag.StringVar(&o.bare, "bare", ".bin/bare", "the `program` of bench/bare")
	flag.StringVar(&o.dir, "data", "", "`directory` for the node's data, which is removed at the end (default: the temporary one)")
	flag.DurationVar(&o.total, "for", time.Hour, "length of the run")
	flag.DurationVar(&o.period, "every", time.Minute, "time from one burst and line to the next")
	flag.DurationVar(&o.burst, "burst", time.Second, "length of a burst, at each of the two servers")
	flag.IntVar(&o.rate, "rate", 1000, "`requests` a second between bursts")
	flag.IntVar(&o.keys, "keys", 100_000, "different keys")
	flag.Parse()
	if o.rate < 1 || o.keys < callers || o.burst <= 0 || o.period <= 2*o.burst || o.total < 2*o.period {
		log.Fatalf("-rate and -burst must be positive, -keys %d or more, -every over twice -burst, and -for at least twice -every", callers)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, o, os.Stdout); err != nil {
		log.Fatal(err)
	}
}

// soak holds the state of one run.
type soak struct {
	options
	node, bare *server
}

func run(ctx context.Context, o options, out io.Writer) error {
	dir, err := os.MkdirTemp(o.dir, "soak-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	var servers localnode.Group
	defer servers.Stop()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	s := &soak{options: o, node: newServer(fail), bare: newServer(fail)}
	if err := s.start(ctx, &servers, dir); err != nil {
		return err
	}
	for i := range callers {
		s.node.callers[i], s.bare.callers[i] = newCaller(i, o.keys/callers, s.node.Address), newCaller(i, o.keys/callers, s.bare.Address)
		s.bare.callers[i].bare = true
	}
	w := newWatcher()
	s.node.callers[0].watcher = w
	go func() { fail(w.follow(ctx, s.node.Address, s.node.callers[0].prefix)) }()
	if err := s.node.runCallers(func(c *caller) error { return c.fill(ctx) }); err != nil {
		return err
	}
	var periods []figures
	defer func() {
		printComparison(out, periods, o.period)
		printOutliers(out, periods)
	}()
	printHeader(out)
	for began := time.Now(); time.Since(began)+o.period/2 < o.total; {
		var f figures
		if err := cmp.Or(s.runSteady(ctx, &f), s.node.readGauges(ctx, &f), s.runBursts(ctx, &f), w.await(ctx)); err != nil {
			return err
		}
		for _, c := range s.node.callers {
			f[retries] += float64(c.retries)
			c.retries = 0
		}
		periods = append(periods, f)
		printLine(out, time.Since(began).Round(time.Second).String(), f)
	}
	return nil
}

// runSteady sends the mixed load. It ends on time even if the machine cannot keep up, and the rate
// shows the shortfall.
func (s *soak) runSteady(ctx context.Context, f *figures) error {
	length, gap := s.period-2*s.burst, time.Second/time.Duration(s.rate)
	var latencies [callers][]time.Duration
	var t tally
	before, err := s.node.readActivity(ctx)
	if err != nil {
		return err
	}
	began := time.Now()
	err = t.measure(s.node, func(c *caller) error {
		for due := time.Duration(c.id) * gap; due < length && time.Since(began) < length; due += callers * gap {
			time.Sleep(due - time.Since(began))
			if err := c.sendMixed(ctx); err != nil {
				return err
			}
			latencies[c.id] = append(latencies[c.id], time.Since(began)-due)
			t.requests.Add(1)
		}
		return nil
	})
	f[p99] = 1000 * measure.Percentile(slices.Concat(latencies[:]...), 99).Seconds()
	f[rate], f[cpu] = t.rate(), t.microsEach()
	after, errAfter := s.node.readActivity(ctx)
	after.recordSince(before, f)
	return cmp.Or(err, errAfter)
}

func (s *soak) runBursts(ctx context.Context, f *figures) error {
	var node, bare tally
	turn := func(t *tally, at *server) error {
		end := time.Now().Add(s.burst / burstTurns)
		return t.measure(at, func(c *caller) error {
			for more := true; more; more = time.Now().Before(end) {
				if err := cmp.Or(c.put(ctx, c.randomKey()), c.get(ctx, c.randomKey())); err != nil {
					return err
				}
				t.requests.Add(2)
			}
			return nil
		})
	}
	for range burstTurns {
		if err := cmp.Or(turn(&bare, s.bare), turn(&node, s.node)); err != nil {
			return err
		}
	}
	f[peak], f[peakRatio], f[cpuRatio] = node.rate(), node.rate()/bare.rate(), node.microsEach()/bare.microsEach()
	return nil
}

// A tally sums the load windows of one server.
type tally struct {
	requests     atomic.Int64
	elapsed, cpu time.Duration
}

func (t *tally) measure(s *server, do func(*caller) error) error {
	began := time.Now()
	before, errBefore := measure.CPUTime(s.Pid)
	err := s.runCallers(do)
	after, errAfter := measure.CPUTime(s.Pid)
	t.elapsed, t.cpu = t.elapsed+time.Since(began), t.cpu+after-before
	return cmp.Or(err, errBefore, errAfter)
}

func (t *tally) rate() float64 { return float64(t.requests.Load()) / t.elapsed.Seconds() }

func (t *tally) microsEach() float64 {
	return 1e6 * t.cpu.Seconds() / float64(max(t.requests.Load(), 1))
}
