package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

const forwardBatch = 1000

var (
	forwardFlags   = flag.NewFlagSet("forward", flag.ExitOnError)
	forwardEntries = forwardFlags.Int("entries", 100_000, "the smaller backlog; the larger one has ten times as many entries")
)

// A lineCounter discards what is written to it, and closes full once it has got enough lines.
type lineCounter struct {
	missing atomic.Int64
	full    chan struct{}
}

func (c *lineCounter) Write(p []byte) (int, error) {
	lines := int64(bytes.Count(p, []byte("\n")))
	if left := c.missing.Add(-lines); left <= 0 && left+lines > 0 {
		close(c.full)
	}
	return len(p), nil
}

func (c *lineCounter) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(c, r.Body) // The forwarder repeats a request that fails.
}

// A backlogRun is the result of reading a backlog once.
type backlogRun struct {
	rate, peakMiB float64
}

// runForward compares scribe forward with a verified scribe watch, on two sizes of backlog.
func runForward(ctx context.Context, l *lab) error {
	g, err := l.startLedger(ctx, ledgerOptions{})
	if err != nil {
		return err
	}
	verifier := filepath.Join(l.dir, "ledger.pub")
	if err := os.WriteFile(verifier, []byte(strings.Join(g.verifiers, "\n")), 0o600); err != nil {
		return err
	}

	table := measure.NewTable(os.Stdout, "backlog", "watch, entries/s", "forward, entries/s", "ratio", "watch, peak MiB", "forward, peak MiB")
	written := 0
	for _, backlog := range []int{*forwardEntries, 10 * *forwardEntries} {
		for written < backlog {
			end := min(written+forwardBatch, backlog)
			if err := g.PutBatch(written, end, func(i int) (key, value []byte) { return entryOf(uint64(i)) }); err != nil {
				return err
			}
			written = end
		}
		if err := g.Settle(); err != nil {
			return err
		}

		runs := make(map[string][]backlogRun)
		for _, command := range measure.Alternate(l.rounds, "watch", "forward") {
			run, err := readBacklog(ctx, l, backlog, command, "--endpoint", g.URL(), "--verifier-key", verifier)
			if err != nil {
				return fmt.Errorf("scribe %s: %w", command, err)
			}
			runs[command] = append(runs[command], run)
		}

		rate := func(command string) float64 {
			return measure.MedianOf(runs[command], func(r backlogRun) float64 { return r.rate })
		}
		peak := func(command string) float64 {
			return measure.MedianOf(runs[command], func(r backlogRun) float64 { return r.peakMiB })
		}
		table.Row(float64(backlog), rate("watch"), rate("forward"), measure.Ratio(rate("forward"), rate("watch")), peak("watch"), peak("forward"))
	}
	return nil
}

// readBacklog runs scribe watch or scribe forward from the start of the ledger, until it has delivered
// the given number of lines.
func readBacklog(ctx context.Context, l *lab, lines int, command string, flags ...string) (backlogRun, error) {
	counter := &lineCounter{full: make(chan struct{})}
	counter.missing.Store(int64(lines))

	process := &localnode.Process{Env: []string{"XDG_CONFIG_HOME=" + l.dir}}
	if command == "watch" {
		process.Output = counter
		flags = append(flags, "--from", "0", "--json")
	} else {
		receiver := httptest.NewServer(counter)
		defer receiver.Close()
		position := filepath.Join(l.dir, "position")
		defer os.Remove(position)

		process.Output = io.Discard
		flags = append(flags, "--to", receiver.URL, "--position", position)
	}

	var group localnode.Group
	defer group.Stop()
	began := time.Now()
	scribe := filepath.Join(filepath.Dir(l.program), "scribe")
	if err := group.Start(ctx, process, scribe, append([]string{command}, flags...)...); err != nil {
		return backlogRun{}, err
	}

	exited := make(chan error, 1)
	go func() { exited <- process.Wait() }()
	select {
	case err := <-exited:
		return backlogRun{}, errors.Join(err, ctx.Err())
	case <-counter.full:
	}

	rate := float64(lines) / time.Since(began).Seconds()
	peak, err := measure.MemoryMiB(process.Pid, measure.PeakResident)
	return backlogRun{rate: rate, peakMiB: peak}, err
}
