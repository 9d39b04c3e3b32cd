package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"
)

// progress shows a progress bar if the output is a terminal.
type progress struct{ bar *progressbar.ProgressBar }

func (d *demo) startProgress(what string, total int64) progress {
	f, ok := d.log.(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) {
		fmt.Fprintf(d.log, "%s …\n", what)
		return progress{}
	}
	return progress{progressbar.NewOptions64(total, progressbar.OptionSetWriter(d.log), progressbar.OptionSetDescription(
		fmt.Sprintf("%-10s", what)), progressbar.OptionThrottle(50*time.Millisecond), progressbar.OptionClearOnFinish(),
		progressbar.OptionFullWidth(), progressbar.OptionShowBytes(total > 1<<20))}
}

func (p progress) add(n int64) {
	if p.bar != nil {
		p.bar.Add64(n)
	}
}

func (p progress) finish() {
	if p.bar != nil {
		p.bar.Finish()
	}
}

// addSummary adds a line to the summary.
func (d *demo) addSummary(what, format string, args ...any) {
	d.summary = append(d.summary, fmt.Sprintf("  %-11s %s", what, fmt.Sprintf(format, args...)))
}

func (d *demo) printSummary() {
	fmt.Fprintln(d.out, "All data was read back and verified:")
	for _, line := range d.summary {
		fmt.Fprintln(d.out, line)
	}
}

// countSegments returns the number of segments and their total size.
func (d *demo) countSegments(ctx context.Context) (count int, size int64, err error) {
	resp, err := d.get(ctx, "/v1/segments")
	if err != nil {
		return 0, 0, err
	}
	defer resp.Body.Close()
	var list struct {
		Segments []struct {
			Bytes int64 `json:"bytes"`
		} `json:"segments"`
	}
	if err := json.NewDecoder(resp.Body).Decode(&list); err != nil {
		return 0, 0, fmt.Errorf("segments: %w", err)
	}
	for _, s := range list.Segments {
		size += s.Bytes
	}
	return len(list.Segments), size, nil
}

func mib(n int64) string { return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20)) }

func rate(n int64, d time.Duration) string {
	return fmt.Sprintf("%.1f MiB/s", float64(n)/(1<<20)/d.Seconds())
}

func round(d time.Duration) time.Duration { return d.Round(time.Millisecond) }
