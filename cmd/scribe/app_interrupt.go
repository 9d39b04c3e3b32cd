package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"
)

// How long a command has to exit after a signal. A second signal does not end it immediately
// either, because timeout(1) sends two signals in quick succession.
const (
	firstSignalGrace  = 5 * time.Second
	secondSignalGrace = 500 * time.Millisecond
)

var errInterrupted = errors.New("interrupted while waiting for input")

// superviseCommand calls run with a context that a signal cancels, and returns its exit status. It
// stops waiting for run if run is blocked in a call that ignores the context, such as a write to a
// pipe that is not being read. The command can extend that wait by drainTime.
func superviseCommand(signals <-chan os.Signal, stderr io.Writer, drainTime *atomic.Int64, run func(context.Context) int) int {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	ended := make(chan int, 1)
	go func() { ended <- run(ctx) }()
	var overdue <-chan time.Time
	for {
		select {
		case code := <-ended:
			return code
		case <-signals:
			cancel()
			if overdue == nil {
				overdue = time.After(firstSignalGrace + time.Duration(drainTime.Load()))
			} else {
				overdue, signals = time.After(secondSignalGrace), nil
			}
		case <-overdue:
			// standard error may be the blocked pipe
			soon, end := context.WithTimeout(context.Background(), secondSignalGrace)
			defer end()
			_, _ = readInterruptibly(soon.Done(), func() (int, error) { return fmt.Fprintln(stderr, "scribe: interrupted before the command finished") })
			return exitFailure
		}
	}
}

// readInterruptibly returns the result of read, or errInterrupted. A read from a terminal or pipe
// cannot be canceled, so it is left to end with the process.
func readInterruptibly[T any](interrupted <-chan struct{}, read func() (T, error)) (T, error) {
	var value, none T
	done := make(chan error, 1)
	go func() {
		var err error
		value, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return value, err
	case <-interrupted:
		return none, errInterrupted
	}
}
