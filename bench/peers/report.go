package main

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

// A summary holds the medians of one driver's runs of one row.
type summary struct {
	driver               string
	rate                 float64
	lowest, highest      float64
	p50, p99             time.Duration
	serverCPU, clientCPU float64 // microseconds per request
	afterCPU             float64 // a mean, because background work is too rare for a median
	otherLoad            float64 // fraction of a core
	idle                 float64 // fraction of a core: the most that the other systems used in a run
	errors               int     // total
}

// summarize returns one summary per driver, in the order in which they first ran.
func summarize(samples []sample, r row) []summary {
	var names []string
	by := make(map[string][]sample)
	for _, s := range samples {
		if s.row != r {
			continue
		}
		if by[s.driver] == nil {
			names = append(names, s.driver)
		}
		by[s.driver] = append(by[s.driver], s)
	}
	var out []summary
	for _, name := range names {
		of := by[name]
		sum := summary{driver: name, rate: measure.MedianOf(of, sample.rate),
			p50:       measure.MedianOf(of, func(s sample) time.Duration { return s.p50 }),
			p99:       measure.MedianOf(of, func(s sample) time.Duration { return s.p99 }),
			serverCPU: measure.MedianOf(of, func(s sample) float64 { return s.perOp(s.serverCPU) }),
			clientCPU: measure.MedianOf(of, func(s sample) float64 { return s.perOp(s.clientCPU) }),
			otherLoad: measure.MedianOf(of, sample.otherLoad)}
		for i, s := range of {
			sum.errors += s.errors
			sum.afterCPU += s.perOp(s.afterCPU) / float64(len(of))
			sum.idle = max(sum.idle, s.idleCPU.Seconds()/s.elapsed.Seconds())
			if i == 0 || s.rate() < sum.lowest {
				sum.lowest = s.rate()
			}
			sum.highest = max(sum.highest, s.rate())
		}
		out = append(out, sum)
	}
	return out
}

// fastest returns a system's best result over all of its drivers.
func fastest(sums []summary, system string) (best summary, ok bool) {
	for _, s := range sums {
		if systemOf(s.driver) == system && s.rate > best.rate {
			best, ok = s, true
		}
	}
	return best, ok
}

// rowsOf lists the measured rows in order.
func rowsOf(samples []sample) []row {
	var rows []row
	for _, s := range samples {
		rows = append(rows, s.row)
	}
	return slices.Compact(rows)
}

// report prints the results table. It then compares Scribe's best driver with each other driver,
// and with etcd's best driver.
func report(out io.Writer, samples []sample) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "load\tclient\trequests/s\tlowest\thighest\tp50\tp99\tserver CPU/op\tafter\tclient CPU/op\tpeers\tothers\terrors\t")
	for _, r := range rowsOf(samples) {
		for _, s := range summarize(samples, r) {
			fmt.Fprintf(table, "%s\t%s\t%.0f\t%.0f\t%.0f\t%v\t%v\t%.2f µs\t%.1f µs\t%.1f µs\t%.0f %%\t%.0f %%\t%d\t\n", r.id(), s.driver,
				s.rate, s.lowest, s.highest, s.p50, s.p99, s.serverCPU, s.afterCPU, s.clientCPU, 100*s.idle, 100*s.otherLoad, s.errors)
		}
	}
	table.Flush()
	for _, r := range rowsOf(samples) {
		sums := summarize(samples, r)
		best, ok := fastest(sums, "scribe")
		if !ok || r.half {
			continue
		}
		for _, s := range sums {
			if systemOf(s.driver) != "scribe" {
				fmt.Fprintf(out, "%s: %s has %.2f times the rate of %s (medians), and a request takes 1/%.2f of its server CPU\n", r.id(),
					best.driver, best.rate/s.rate, s.driver, s.serverCPU/max(best.serverCPU, 0.001))
			}
		}
		if etcd, ok := fastest(sums, "etcd"); ok {
			fmt.Fprintf(out, "%s ratio: %.2f\n", r.id(), best.rate/etcd.rate)
		}
	}
}
