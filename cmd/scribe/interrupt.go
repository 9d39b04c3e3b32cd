package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// How long a command has to end by itself after a signal. It gets a moment after a second one too, as timeout(1) sends two at once.
const (
	firstSignalGrace  = 5 * time.Second
	secondSignalGrace = 500 * time.Millisecond
)

var errInterrupted = errors.New("interrupted while waiting for input")

// supervise returns the exit status of run, whose context a signal ends. It gives up on a run that is stuck where no context reaches,
// such as in a write to a pipe that nobody reads.
func supervise(signals <-chan os.Signal, stderr io.Writer, run func(context.Context) int) int {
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
			if cancel(); overdue == nil {
				overdue = time.After(firstSignalGrace)
			} else {
				overdue, signals = time.After(secondSignalGrace), nil
			}
		case <-overdue:
			soon, end := context.WithTimeout(context.Background(), secondSignalGrace) // standard error may be that pipe
			defer end()
			_, _ = await(soon.Done(), func() (int, error) { return fmt.Fprintln(stderr, "scribe: interrupted before the command had ended") })
			return exitFailure
		}
	}
}

// await returns what read does, or errInterrupted. A read of a terminal or a pipe cannot be called off, so it is left to end with the process.
func await[T any](interrupted <-chan struct{}, read func() (T, error)) (T, error) {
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
