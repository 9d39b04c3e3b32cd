package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

const (
	beginMark = "<!-- peers:begin -->\n"
	endMark   = "<!-- peers:end -->"
	chartFile = "peers.svg"
)

// writeDocs updates the marked part of benchmarks.md in dir, and its chart. It rejects a run in
// which a request failed.
func writeDocs(dir, setting string, samples []sample) error {
	var idle float64
	for _, s := range samples {
		if s.errors > 0 {
			return fmt.Errorf("docs not updated: %d requests failed in %s of %s", s.errors, s.row.id(), s.driver)
		}
		idle = max(idle, s.idleCPU.Seconds()/s.elapsed.Seconds())
	}
	file := filepath.Join(dir, "benchmarks.md")
	page, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	before, rest, _ := strings.Cut(string(page), beginMark)
	old, after, marked := strings.Cut(rest, endMark)
	if !marked {
		return fmt.Errorf("%s has no part between %q and %q", file, beginMark, endMark)
	}
	var out bytes.Buffer
	fmt.Fprintf(&out, "%s%s![Scribe's rate as a multiple of each peer's](%s)\n", before, beginMark, chartFile)
	measure.NewTable(&out, "requests a second<br>server CPU for each<br>p99 at half load", "Scribe", "etcd", "Redis", "bare", "ratios")
	table := updateTable(old, samples)
	out.WriteString(table)
	fmt.Fprintf(&out, "\n%s.\nResting systems took at most %.0f%% of a core in a window, and the rest of the machine %.0f%% at the median.\n%s%s",
		setting, 100*idle, 100*measure.MedianOf(samples, sample.otherLoad), endMark, after)
	return errors.Join(os.WriteFile(filepath.Join(dir, chartFile), chart(table), 0o644), os.WriteFile(file, out.Bytes(), 0o644))
}

// updateTable returns the table's lines for the measured rows, and those in old for the other rows
// of goalRows. Several partial runs therefore add up to a whole table.
func updateTable(old string, samples []sample) string {
	rows, _ := parseRows("goals", "1") // a constant
	measured := rowsOf(samples)
	for _, r := range measured {
		if !r.half && !r.cold && !slices.Contains(rows, r) {
			rows = append(rows, r)
		}
	}
	var table strings.Builder
	for _, r := range rows {
		if slices.Contains(measured, r) {
			fmt.Fprintf(&table, "| %s | %s | %s | %s | %s | %s |\n", r.title(), cell(samples, r, "scribe"), cell(samples, r, "etcd"),
				cell(samples, r, "redis"), cell(samples, r, "bare"), ratioCell(samples, r))
			continue
		}
		for line := range strings.Lines(old) {
			if strings.HasPrefix(line, "| "+r.title()+" |") {
				table.WriteString(line)
			}
		}
	}
	return table.String()
}

func cell(samples []sample, r row, system string) string {
	s, ok := fastest(summarize(samples, r), system)
	if !ok {
		return "–"
	}
	text := measure.Number(s.rate) + "<br>" + measure.Number(s.serverCPU)
	if s.afterCPU >= s.serverCPU/20 {
		text += " + " + measure.Number(s.afterCPU)
	}
	text += " µs"
	if r.isRange() {
		text += "<br>p50 " + measure.Number(1000*s.p50.Seconds()) + ", p99 " + measure.Number(1000*s.p99.Seconds()) + " ms"
	}
	if half, ok := fastest(summarize(samples, r.atHalf()), system); ok {
		text += "<br>" + measure.Number(1000*half.p99.Seconds()) + " ms"
	}
	return text
}

// ratioCell formats Scribe's rate as a multiple of each measured peer's.
func ratioCell(samples []sample, r row) string {
	var lines []string
	sums := summarize(samples, r)
	scribe, measured := fastest(sums, "scribe")
	for _, name := range []string{"etcd", "Redis"} {
		if peer, ok := fastest(sums, strings.ToLower(name)); measured && ok {
			lines = append(lines, fmt.Sprintf("**%.2f** × %s", scribe.rate/peer.rate, name))
		}
	}
	return strings.Join(lines, "<br>")
}

// setting describes the machine and the parameters of the run.
func (o Options) setting() string {
	info, _ := os.ReadFile("/proc/cpuinfo") // If it is missing, the architecture is shown instead.
	_, model, _ := strings.Cut(string(info), "model name\t: ")
	model, _, _ = strings.Cut(model, "\n")
	return fmt.Sprintf("%s, %d cores. %d callers, %s keys of %d bytes, values of %d bytes, raft batches of %d; medians of %d windows of %v",
		cmp.Or(model, runtime.GOARCH), runtime.NumCPU(), o.Conns, measure.Number(float64(o.Keys)), keyBytes, o.Value, o.Batch, o.Rounds, o.Measured)
}
