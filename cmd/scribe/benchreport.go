package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// benchReport holds the results of a benchmark. Latencies are in milliseconds.
type benchReport struct {
	Op        string        `json:"op"`
	Requests  int           `json:"requests"`
	Clients   int           `json:"clients"`
	Seconds   float64       `json:"seconds"`
	PerSecond float64       `json:"per_second"`
	P50       float64       `json:"p50_ms"`
	P95       float64       `json:"p95_ms"`
	P99       float64       `json:"p99_ms"`
	Max       float64       `json:"max_ms"`
	Histogram []benchBucket `json:"histogram"`
}

// benchBucket counts the latencies above the previous bucket's bound, up to and including its own.
type benchBucket struct {
	UpTo  float64 `json:"up_to_ms"`
	Count int     `json:"count"`
}

// newBenchReport sorts and summarizes latencies, which must not be empty. Percentiles use the
// nearest-rank method.
func newBenchReport(op string, clients int, elapsed time.Duration, latencies []time.Duration) benchReport {
	slices.Sort(latencies)
	n := len(latencies)
	ms := func(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
	percentile := func(p int) float64 { return ms(latencies[(n*p+99)/100-1]) }
	r := benchReport{Op: op, Requests: n, Clients: clients, Seconds: elapsed.Seconds(),
		PerSecond: float64(n) / max(elapsed, 1).Seconds(),
		P50:       percentile(50), P95: percentile(95), P99: percentile(99), Max: percentile(100)}
	for bound, counted := 125*time.Microsecond, 0; counted < n; bound *= 2 {
		within, _ := slices.BinarySearch(latencies, bound+1)
		if within > 0 {
			r.Histogram = append(r.Histogram, benchBucket{ms(bound), within - counted})
		}
		counted = within
	}
	return r
}

func (r benchReport) String() string {
	const width = 50 // width of a bar that represents all requests
	var b strings.Builder
	fmt.Fprintf(&b, "%s by %s in %.2f s: %.0f a second\n", humanize.Count(r.Requests, r.Op, r.Op+"s"),
		humanize.Count(r.Clients, "client", "clients"),
		r.Seconds, r.PerSecond)
	fmt.Fprintf(&b, "p50 %.2f ms, p95 %.2f ms, p99 %.2f ms, max %.2f ms\n", r.P50, r.P95, r.P99, r.Max)
	for _, bucket := range r.Histogram {
		fmt.Fprintf(&b, "\nup to %6g ms  %8d  %s", bucket.UpTo, bucket.Count,
			strings.Repeat("#", (bucket.Count*width+r.Requests-1)/r.Requests))
	}
	return b.String()
}
