package main

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/base/logflow"
)

// logFormatKey is the annotation of a command that runs until it is stopped. Its value is the format
// of the command's standard error.
const (
	logFormatKey = "log-format"
	logAsText    = "text"
	logAsJSON    = "json"
)

// keepsRunning reports whether cmd, with its parsed flags, runs until it is stopped.
func keepsRunning(cmd *cobra.Command) bool {
	follow := cmd.Flags().Lookup("follow")
	isFollowing := follow != nil && follow.Value.String() != follow.DefValue
	return isFollowing || cmd.Annotations[logFormatKey] != ""
}

// A stderrLog puts the node's log queue in front of the standard error of a command that keeps
// running, so that a stalled reader loses lines and does not block the command. Other commands wait
// for their reader, because their messages include cursors and reports, and the reader may be a pager.
//
// Its methods other than attach are safe for concurrent use.
type stderrLog struct {
	// redirectLibraries, if set, sends the output of packages log and slog to its argument.
	redirectLibraries func(io.Writer)

	queue atomic.Pointer[logflow.Queue] // nil until attach
}

// attach routes the standard error of env and out through a queue. Standard output is never queued.
func (l *stderrLog) attach(env *environment, out *printer, format string) {
	notice := noteDroppedAsText
	if format == logAsJSON {
		notice = noteDroppedAsJSON
	}
	stderr, isTerminal := env.stderr, env.isTerminal
	queue := logflow.NewQueue(stderr, notice)
	l.queue.Store(queue)
	env.stderr = queue
	env.isTerminal = func(stream any) bool {
		if stream == queue {
			return isTerminal(stderr)
		}
		return isTerminal(stream)
	}
	out.stderr = env.stderr
	out.isTerminal = env.isTerminal
	if l.redirectLibraries != nil {
		l.redirectLibraries(queue)
	}
}

const droppedLinesMessage = "dropped log lines because the log's reader or disk stalled"

func noteDroppedAsText(out io.Writer, dropped uint64) {
	fmt.Fprintf(out, "scribe: warning: %s: %d\n", droppedLinesMessage, dropped)
}

func noteDroppedAsJSON(out io.Writer, dropped uint64) {
	slog.New(slog.NewJSONHandler(out, nil)).Warn(droppedLinesMessage, "count", dropped)
}

// countDropped returns the number of lines that have been lost. l may be nil.
func (l *stderrLog) countDropped() uint64 {
	if l == nil || l.queue.Load() == nil {
		return 0
	}
	return l.queue.Load().Dropped()
}

// flush waits for the queued lines as a node does at its exit. A signal shortens the wait.
func (l *stderrLog) flush(signals <-chan os.Signal) {
	queue := l.queue.Load()
	if queue == nil {
		return
	}
	flushed := make(chan struct{})
	go func() {
		queue.Flush()
		close(flushed)
	}()
	var overdue <-chan time.Time
	for {
		select {
		case <-flushed:
			return
		case <-signals:
			overdue, signals = time.After(secondSignalGrace), nil
		case <-overdue:
			return
		}
	}
}
