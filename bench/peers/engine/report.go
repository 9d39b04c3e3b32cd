package engine

import (
	"cmp"
	"io"
	"slices"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

// goals holds the target for each figure. A target is a ratio of Scribe to Pebble. If absolute is
// set, it applies to Scribe's figure directly.
var goals = map[string]string{
	"durable writes, 256 writers, entries/s":   "≥ 1.0",
	"bulk load, entries/s":                     "≥ 0.8",
	"point reads, present, hot cache, reads/s": "≥ 1.0",
	"point reads, absent, reads/s":             "≥ 1.0",
	"point reads, cache a tenth, reads/s":      "≥ 1.0",
	"forward scan, entries/s":                  "≥ 1.0",
	"reverse scan, entries/s":                  "≥ 1.0",
	"short scans of 100, scans/s":              "≥ 0.8",
	"on disk without log files, bytes/entry":   "≤ 1.25",
	"written per byte stored, durable writes":  "≤ 5 of our own",
	"written per byte stored, bulk load":       "≤ 5 of our own",
	"open, ms":                                 "≤ 1000 ms",
	"read at open, MiB":                        "< 64 MiB",
	"recovery of an unflushed log, MB/s":       "≥ 300 MB/s",
	"peak memory of the load, MiB":             "< 512 MiB",
	"durable writes, p99.9, ms":                "≤ 5 × p50",
	"durable writes, slowest, ms":              "≤ 250 ms",
}

// A row of the table has the medians of each side.
type row struct {
	name                   string
	pebble, scribe, device float64
	pebbleCPU, scribeCPU   float64
}

// rows returns the medians in measurement order.
func rows(r results) []row {
	var out []row
	var names []string
	for _, side := range []string{"scribe", "pebble", "device"} {
		for _, round := range r[side] {
			for _, f := range round {
				if !slices.Contains(names, f.Name) {
					names = append(names, f.Name)
				}
			}
		}
	}
	for _, name := range names {
		x := row{name: name}
		x.scribe, x.scribeCPU = figureOf(r["scribe"], name)
		x.pebble, x.pebbleCPU = figureOf(r["pebble"], name)
		x.device, _ = figureOf(r["device"], name)
		out = append(out, x)
	}
	return out
}

// figureOf returns the medians of a figure over the rounds.
func figureOf(rounds []figures, name string) (value, cpu float64) {
	var values, cpus []float64
	for _, round := range rounds {
		for _, f := range round {
			if f.Name == name {
				values, cpus = append(values, f.Value), append(cpus, f.CPU)
			}
		}
	}
	return measure.Median(values), measure.Median(cpus)
}

// report writes the table, with a column for the device if it was measured.
func report(w io.Writer, r results) {
	columns := []string{"", "Pebble", "Scribe", "ratio", "ratio by CPU time", "goal"}
	if len(r["device"]) > 0 {
		columns = append(columns, "the device alone")
	}
	table := measure.NewTable(w, columns...)
	for _, x := range rows(r) {
		cells := []any{x.name, x.pebble, x.scribe, measure.Ratio(x.scribe, x.pebble), measure.Ratio(x.scribeCPU, x.pebbleCPU),
			cmp.Or(goals[x.name], "–"), x.device}
		table.Row(cells[:len(columns)]...)
	}
}
