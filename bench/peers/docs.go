package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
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
	row         row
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
			out = append(out, comparison{r, name, scribe.rate / peer.rate, r.goal(system)})
		}
	}
	return out
}

// writeDocs replaces the marked part of benchmarks.md in dir, and its chart. It rejects a run in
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
	_, after, marked := strings.Cut(rest, endMark)
	if !marked {
		return fmt.Errorf("%s has no part between %q and %q", file, beginMark, endMark)
	}
	var out bytes.Buffer
	fmt.Fprintf(&out, "%s%s![Scribe's rate as a multiple of each peer's, and the goals](%s)\n\n", before, beginMark, chartFile)
	out.WriteString("| requests a second<br>server CPU for each<br>p99 at half load | Scribe | etcd | Redis | bare | ratios and goals |\n" +
		"|---|---|---|---|---|---|\n")
	var all []comparison
	for _, r := range rowsOf(samples) {
		if !r.half {
			fmt.Fprintf(&out, "| %s | %s | %s | %s | %s | %s |\n", r.title(), cell(samples, r, "scribe"), cell(samples, r, "etcd"),
				cell(samples, r, "redis"), cell(samples, r, "bare"), verdicts(samples, r))
			all = append(all, compare(samples, r)...)
		}
	}
	fmt.Fprintf(&out, "\n%s.\nResting systems took at most %.0f%% of a core in a window, and the rest of the machine %.0f%% at the median.\n%s%s",
		setting, 100*idle, 100*median(samples, sample.otherLoad), endMark, after)
	return errors.Join(os.WriteFile(filepath.Join(dir, chartFile), chart(all), 0o644), os.WriteFile(file, out.Bytes(), 0o644))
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
	if half, ok := fastest(summarize(samples, r.atHalf()), system); ok {
		text += "<br>" + phase.Number(1000*half.p99.Seconds()) + " ms"
	}
	return text
}

func verdicts(samples []sample, r row) string {
	word := map[bool]string{true: "met", false: "missed"}
	var lines []string
	for _, c := range compare(samples, r) {
		lines = append(lines, fmt.Sprintf("**%.2f** × %s, goal %.1f: %s", c.ratio, c.peer, c.goal, word[c.ratio >= c.goal]))
	}
	if half, ok := fastest(summarize(samples, r.atHalf()), "scribe"); ok && r.p99Goal() > 0 {
		lines = append(lines, fmt.Sprintf("p99 under %d ms: %s", r.p99Goal().Milliseconds(), word[half.p99 < r.p99Goal()]))
	}
	return strings.Join(lines, "<br>")
}

// chart draws a bar for each ratio, with a mark at its goal.
func chart(all []comparison) []byte {
	const width, left, span, top, step = 800, 290, 380, 56, 28
	most := 1.0
	for _, c := range all {
		most = max(most, c.ratio, c.goal)
	}
	x := func(ratio float64) int { return left + int(span*ratio/most) }
	bottom := top + step*len(all)
	var out bytes.Buffer
	rect := func(x, y, w, h int, fill string) {
		fmt.Fprintf(&out, "<rect x='%d' y='%d' width='%d' height='%d' fill='%s'/>\n", x, y, w, h, fill)
	}
	text := func(x, y int, anchor, words string) {
		fmt.Fprintf(&out, "<text x='%d' y='%d' text-anchor='%s'>%s</text>\n", x, y, anchor, words)
	}
	fmt.Fprintf(&out, "<svg xmlns='http://www.w3.org/2000/svg' width='%d' height='%d' font-family='sans-serif' font-size='13'>\n", width, bottom+32)
	rect(0, 0, width, bottom+32, "white")
	text(width/2, 28, "middle", "Scribe's rate as a multiple of the peer's. A black stroke is the goal: blue meets it, orange does not.")
	for n := 0.0; n <= most; n += math.Ceil(most / 10) {
		rect(x(n), top-6, 1, bottom-top+6, "#ccc")
		text(x(n), bottom+18, "middle", fmt.Sprintf("%.0f×", n))
	}
	for i, c := range all {
		y, fill := top+step*i, "#3b7fc4"
		if c.ratio < c.goal {
			fill = "#e69f3c"
		}
		text(left-10, y+14, "end", c.row.title()+" / "+c.peer)
		rect(left, y, x(c.ratio)-left, 18, fill)
		rect(x(c.goal)-1, y-3, 2, 24, "black")
		text(left+span+14, y+14, "start", fmt.Sprintf("%.2f (goal %.1f)", c.ratio, c.goal))
	}
	out.WriteString("</svg>\n")
	return out.Bytes()
}

// setting describes the machine and the parameters of the run.
func (o Options) setting() string {
	info, _ := os.ReadFile("/proc/cpuinfo") // If it is missing, the architecture is shown instead.
	_, model, _ := strings.Cut(string(info), "model name\t: ")
	model, _, _ = strings.Cut(model, "\n")
	return fmt.Sprintf("%s, %d cores. %d callers, %s keys of %d bytes, values of %d bytes, raft batches of %d; medians of %d windows of %v",
		cmp.Or(model, runtime.GOARCH), runtime.NumCPU(), o.Conns, phase.Number(float64(o.Keys)), keyBytes, o.Value, o.Batch, o.Rounds, o.Measured)
}
