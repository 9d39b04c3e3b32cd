package main

import (
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/schollz/progressbar/v3"
)

// printer writes results to standard output, as text or JSON, and progress to standard error.
type printer struct {
	stdout, stderr io.Writer
	isTerminal     func(any) bool
	json           bool // set by --json
}

// printResult prints doc as JSON if --json is set, and otherwise prints the formatted line.
func (pr *printer) printResult(doc any, format string, args ...any) error {
	if pr.json {
		return json.NewEncoder(pr.stdout).Encode(doc)
	}
	_, err := fmt.Fprintf(pr.stdout, format+"\n", args...)
	return err
}

// startProgress returns functions that update and remove a progress bar measured in bytes. With
// --json, or if standard error is not a terminal, move is nil and end does nothing.
func (pr *printer) startProgress(what string) (move func(done, total int64), end func()) {
	return pr.startProgressWith(what, progressbar.OptionShowBytes(true))
}

// startProgressWith is like startProgress, with custom display options.
func (pr *printer) startProgressWith(what string, count ...progressbar.Option) (move func(done, total int64), end func()) {
	if pr.json || !pr.isTerminal(pr.stderr) {
		return nil, func() {}
	}
	var bar *progressbar.ProgressBar
	move = func(done, total int64) {
		if bar == nil {
			bar = progressbar.NewOptions64(total, append(count, progressbar.OptionSetWriter(pr.stderr),
				progressbar.OptionSetDescription(what), progressbar.OptionThrottle(100*time.Millisecond),
				progressbar.OptionClearOnFinish(), progressbar.OptionSetPredictTime(true))...)
		}
		_ = bar.Set64(done) // a failure to draw the bar must not stop the command
	}
	return move, func() {
		if bar != nil {
			_ = bar.Finish()
		}
	}
}
