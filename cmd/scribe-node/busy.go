package main

import (
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

const (
	// busyShare is the part of its processors' time from which a node asks clients to read elsewhere.
	busyShare = 0.75
	// busyWindow spans several periods of a cgroup's quota, within which the use comes in bursts.
	busyWindow = 400 * time.Millisecond
)

// A busyMeter reports whether the process is short of CPU time. Its callers take the samples, so an idle
// node does no work for it. It is safe for concurrent use.
type busyMeter struct {
	cores   float64
	cpuTime func() time.Duration // of the process so far

	wasBusy atomic.Bool // in the last window

	mu        sync.Mutex
	sampledAt time.Time
	used      time.Duration // at that time
}

func newBusyMeter() *busyMeter {
	// GOMAXPROCS follows a quota too, but is a whole number and at least 2.
	cores := min(float64(runtime.GOMAXPROCS(0)), config.FindCPULimit(config.ReadFile))
	return &busyMeter{cores: cores, cpuTime: readCPUTime, sampledAt: time.Now(), used: readCPUTime()}
}

func (m *busyMeter) isBusy() bool {
	// A response never waits for another one's sample.
	if !m.mu.TryLock() {
		return m.wasBusy.Load()
	}
	defer m.mu.Unlock()

	if elapsed := time.Since(m.sampledAt); elapsed >= busyWindow {
		used := m.cpuTime()
		m.wasBusy.Store(float64(used-m.used) >= busyShare*m.cores*float64(elapsed))
		m.sampledAt, m.used = time.Now(), used
	}
	return m.wasBusy.Load()
}

func readCPUTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // It fails only for invalid arguments.
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
