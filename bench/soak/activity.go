package main

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

// An activity holds the totals whose growth can explain a slow period.
type activity struct {
	at      time.Time
	metrics map[string]float64 // of the node, by name with labels
	// otherCPU is the time in which the CPUs were neither idle nor running the node or this
	// program, apart from a constant offset. It includes time stolen by a hypervisor.
	otherCPU time.Duration
}

func (s *server) readActivity(ctx context.Context) (activity, error) {
	metrics, err := s.readMetrics(ctx)
	if err != nil {
		return activity{}, err
	}
	a := activity{at: time.Now(), metrics: metrics}
	if a.otherCPU, _, err = measure.MachineTime(); err != nil {
		return a, err
	}
	for _, pid := range []int{s.Pid, os.Getpid()} {
		own, err := measure.CPUTime(pid)
		if err != nil {
			return a, err
		}
		a.otherCPU -= own
	}
	return a, nil
}

// recordSince sets the figures that describe the activity between before and a.
func (a activity) recordSince(before activity, f *figures) {
	growth := func(name string) float64 { return a.metrics[name] - before.metrics[name] }
	f[flushes], f[compactions] = growth("scribe_ledger_flush_seconds_count"), growth("scribe_ledger_compactions_total")
	f[otherCPU] = 100 * max(0, a.otherCPU-before.otherCPU).Seconds() / a.at.Sub(before.at).Seconds() / float64(runtime.NumCPU())
	// The slowest sync exceeded the bound of every bucket that it is missing from.
	const syncs = "scribe_wal_sync_seconds"
	f[meanSync] = 1000 * growth(syncs+"_sum") / growth(syncs+"_count")
	for name := range a.metrics {
		var bound float64
		if _, err := fmt.Sscanf(name, syncs+`_bucket{le="%g"}`, &bound); err == nil && growth(name) < growth(syncs+"_count") {
			f[slowestSync] = max(f[slowestSync], 1000*bound)
		}
	}
}
