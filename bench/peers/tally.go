package main

import (
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

// A tally collects a driver's results. It is owned by one goroutine.
type tally struct {
	latencies  []uint32 // in microseconds, of the successes within the measurement window
	errors     int
	firstError string
}

func (t *tally) ok(d time.Duration) { t.latencies = append(t.latencies, uint32(d.Microseconds())) }

func (t *tally) fail(reason string) {
	if t.errors == 0 {
		t.firstError = reason
	}
	t.errors++
}

// merge adds another goroutine's results.
func (t *tally) merge(other *tally) {
	t.latencies = append(t.latencies, other.latencies...)
	if t.errors == 0 {
		t.firstError = other.firstError
	}
	t.errors += other.errors
}

func (t *tally) outcome(elapsed time.Duration) outcome {
	percentile := func(p int) time.Duration { return time.Duration(measure.Percentile(t.latencies, p)) * time.Microsecond }
	return outcome{ops: len(t.latencies), errors: t.errors, firstError: t.firstError, elapsed: elapsed,
		p50: percentile(50), p99: percentile(99)}
}
