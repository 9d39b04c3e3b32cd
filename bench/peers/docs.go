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

	"github.com/scribe-ledger/scribe/bench/internal/phase"
)

const (
	beginMark = "<!-- peers:begin -->\n"
	endMark   = "<!-- peers:end -->"
	chartFile = "peers.svg"
)

// A comparison is Scribe's rate and a peer's, for a row that has a goal.
type comparison struct {
	peer        string // display name
	ratio, goal float64
}

func compare(samples []sample, r row) []comparison {
	var out []comparison
	sums := summarize(samples, r)
	scribe, measured := fastest(sums, "scribe")
	for _, name := range []string{"etcd", "Redis"} {
		system := strings.ToLower(name)
		if peer, ok := fastest(sums, system); measured && ok && r.goal(system) > 0 {
			out = append(out, comparison{name, scribe.rate / peer.rate, r.goal(system)})
		}
	}
	return out
}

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
	fmt.Fprintf(&out, "%s%s![Scribe's rate as a multiple of each peer's, and the goals](%s)\n\n", before, beginMark, chartFile)
	out.WriteString("| requests a second<br>server CPU for each<br>p99 at half load | Scribe | etcd | Redis | bare | ratios and goals |\n" +
		"|---|---|---|---|---|---|\n")
	table := updateTable(old, samples)
	out.WriteString(table)
	fmt.Fprintf(&out, "\n%s.\nResting systems took at most %.0f%% of a core in a window, and the rest of the machine %.0f%% at the median.\n%s%s",
		setting, 100*idle, 100*median(samples, sample.otherLoad), endMark, after)
	return errors.Join(os.WriteFile(filepath.Join(dir, chartFile), chart(table), 0o644), os.WriteFile(file, out.Bytes(), 0o644))
}

// updateTable returns the table's lines for the measured rows, and those in old for the other rows
// that have goals. Several partial runs therefore add up to a whole table.
func updateTable(old string, samples []sample) string {
	rows, _ := parseRows("goals", "1") // a constant
	measured := rowsOf(samples)
	for _, r := range measured {
		if !r.half && !slices.Contains(rows, r) {
			rows = append(rows, r)
		}
	}
	var table strings.Builder
	for _, r := range rows {
		if slices.Contains(measured, r) {
			fmt.Fprintf(&table, "| %s | %s | %s | %s | %s | %s |\n", r.title(), cell(samples, r, "scribe"), cell(samples, r, "etcd"),
				cell(samples, r, "redis"), cell(samples, r, "bare"), verdicts(samples, r))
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
	text := phase.Number(s.rate) + "<br>" + phase.Number(s.serverCPU)
	if s.afterCPU >= s.serverCPU/20 {
		text += " + " + phase.Number(s.afterCPU)
	}
	text += " µs"
	if r.isRange() {
		text += "<br>p50 " + phase.Number(1000*s.p50.Seconds()) + ", p99 " + phase.Number(1000*s.p99.Seconds()) + " ms"
	}
	if half, ok := fastest(summarize(samples, r.atHalf()), system); ok {
		text += "<br>" + phase.Number(1000*half.p99.Seconds()) + " ms"
	}
	return text
}

func verdicts(samples []sample, r row) string {
	word := map[bool]string{true: "met", false: "missed"}
	var lines []string
	for _, c := range compare(samples, r) {
		lines = append(lines, fmt.Sprintf("**%.2f** × %s, goal %g: %s", c.ratio, c.peer, c.goal, word[c.ratio >= c.goal]))
	}
	if half, ok := fastest(summarize(samples, r.atHalf()), "scribe"); ok && r.p99Goal() > 0 {
		lines = append(lines, fmt.Sprintf("p99 under %d ms: %s", r.p99Goal().Milliseconds(), word[half.p99 < r.p99Goal()]))
	}
	if s, ok := fastest(summarize(samples, r), "scribe"); ok && r.isRange() {
		lines = append(lines, fmt.Sprintf("p99 under %d × p50: %s", rangeTailGoal, word[s.p99 < rangeTailGoal*s.p50]))
	}
	return strings.Join(lines, "<br>")
}

// setting describes the machine and the parameters of the run.
func (o Options) setting() string {
	info, _ := os.ReadFile("/proc/cpuinfo") // If it is missing, the architecture is shown instead.
	_, model, _ := strings.Cut(string(info), "model name\t: ")
	model, _, _ = strings.Cut(model, "\n")
	return fmt.Sprintf("%s, %d cores. %d callers, %s keys of %d bytes, values of %d bytes, raft batches of %d; medians of %d windows of %v",
		cmp.Or(model, runtime.GOARCH), runtime.NumCPU(), o.Conns, phase.Number(float64(o.Keys)), keyBytes, o.Value, o.Batch, o.Rounds, o.Measured)
}
