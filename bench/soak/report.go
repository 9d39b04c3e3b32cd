package main

import (
	"fmt"
	"io"
	"math"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

// The columns of the report.
const (
	rate = iota // requests per second in the steady phase
	cpu         // node CPU time per request, in µs
	p99
	peak      // requests per second in the burst
	peakRatio // peak, divided by the bare handler's
	cpuRatio  // node CPU time per burst request, divided by the bare handler's
	heap
	anonymous
	goroutines
	files
	retries
	// The remaining columns describe the steady phase, to explain a high p99.
	flushes
	compactions
	meanSync    // of the log, in ms
	slowestSync // a lower bound in ms, from a histogram
	otherCPU    // percentage of the machine that other processes used
	columns
)

// figures holds the measurements of one period.
type figures [columns]float64

func printHeader(out io.Writer) {
	printCells(out, "time", [columns]string{"requests/s", "CPU µs", "p99 ms", "peak/s", "peak/bare", "CPU/bare", "live MiB", "anon MiB",
		"goroutines", "files", "retries", "flushes", "compacted", "sync ms", "slowest >", "others %"})
}

func printCells(out io.Writer, label string, cells [columns]string) {
	line := fmt.Sprintf("%-12s", label)
	for _, cell := range cells {
		line += fmt.Sprintf("%11s", cell)
	}
	fmt.Fprintln(out, line)
}

func printLine(out io.Writer, label string, f figures) {
	var cells [columns]string
	for i, v := range f {
		switch {
		case math.IsNaN(v), math.IsInf(v, 0):
			cells[i] = "–"
		case v >= 100:
			cells[i] = measure.Number(math.Round(v))
		default:
			cells[i] = measure.Number(v)
		}
	}
	printCells(out, label, cells)
}

// printComparison compares the medians of the last ten periods with those of the first ten. For a
// short run, it compares the two halves.
func printComparison(out io.Writer, periods []figures, period time.Duration) {
	n := min(10, len(periods)/2)
	if n == 0 {
		return
	}
	first, last := medians(periods[:n]), medians(periods[len(periods)-n:])
	var ratio figures
	for i := range ratio {
		ratio[i] = last[i] / first[i]
	}
	fmt.Fprintf(out, "\nmedians over %v\n", time.Duration(n)*period)
	printHeader(out)
	printLine(out, "first", first)
	printLine(out, "last", last)
	printLine(out, "last/first", ratio)
}

// p99Goal is the factor by which a period's p99 may exceed that of the median period.
const p99Goal = 5

// printOutliers compares each period's p99 with the median, and prints the figures of the periods
// that miss the goal.
func printOutliers(out io.Writer, periods []figures) {
	if len(periods) == 0 {
		return
	}
	median, worst := medians(periods), 0.0
	fmt.Fprintf(out, "\np99 of each period, relative to the median of %s ms", measure.Number(median[p99]))
	var outliers []int
	for i, f := range periods {
		if i%10 == 0 {
			fmt.Fprintf(out, "\n%-12s", fmt.Sprintf("%d-%d", i+1, min(i+10, len(periods))))
		}
		ratio := f[p99] / median[p99]
		fmt.Fprintf(out, "%7.1f", ratio)
		worst = max(worst, ratio)
		if ratio >= p99Goal {
			outliers = append(outliers, i)
		}
	}
	fmt.Fprintf(out, "\nworst: %.1f times the median; %d of %d periods reach %d times\n", worst, len(outliers), len(periods), p99Goal)
	if len(outliers) == 0 {
		return
	}
	printHeader(out)
	printLine(out, "median", median)
	for _, i := range outliers {
		printLine(out, fmt.Sprint("period ", i+1), periods[i])
	}
}

func medians(periods []figures) (out figures) {
	for i := range out {
		out[i] = measure.MedianOf(periods, func(f figures) float64 { return f[i] })
	}
	return out
}
