package measure

import (
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Rounds measures each side once per round, in order, and returns the results by side and round.
func Rounds[S, R any](rounds int, sides []S, run func(S) (R, error)) ([][]R, error) {
	results := make([][]R, len(sides))
	for range rounds {
		for i, side := range sides {
			r, err := run(side)
			if err != nil {
				return nil, err
			}
			results[i] = append(results[i], r)
		}
	}
	return results, nil
}

// Alternate yields each side with each round's number, and reverses the sides in odd rounds.
func Alternate[S any](rounds int, sides ...S) iter.Seq2[int, S] {
	return func(yield func(int, S) bool) {
		order := slices.Clone(sides)
		for round := range rounds {
			for _, side := range order {
				if !yield(round, side) {
					return
				}
			}
			slices.Reverse(order)
		}
	}
}

// Together runs tasks 0 to n-1 on several workers, and stops at the first error.
func Together(workers, n int, do func(i int) error) error {
	var next atomic.Int64
	var group sync.WaitGroup
	errs := make([]error, workers)
	for w := range workers {
		group.Go(func() {
			for i := next.Add(1) - 1; i < int64(n); i = next.Add(1) - 1 {
				errs[w] = do(int(i))
				if errs[w] != nil {
					next.Store(int64(n))
				}
			}
		})
	}
	group.Wait()
	return errs[max(0, slices.IndexFunc(errs, func(err error) bool { return err != nil }))]
}

// Rate runs a closed loop: each caller repeats call until the window ends or its call fails. It
// returns the calls per second.
func Rate(callers int, window time.Duration, call func(caller int) error) (float64, error) {
	var calls atomic.Int64
	began := time.Now()
	err := Together(callers, callers, func(i int) (err error) {
		for ; err == nil && time.Since(began) < window; calls.Add(1) {
			err = call(i)
		}
		return err
	})
	return float64(calls.Load()) / time.Since(began).Seconds(), err
}

// Paced runs an open loop: call i starts at its scheduled time, or as soon as a worker is free. It
// returns the latencies from the scheduled times, so a stall counts against every call it delays.
func Paced(workers, perSecond int, window time.Duration, call func(i int) error) ([]time.Duration, error) {
	latencies, began := make([]time.Duration, window*time.Duration(perSecond)/time.Second), time.Now()
	return latencies, Together(workers, len(latencies), func(i int) error {
		due := began.Add(time.Duration(i) * time.Second / time.Duration(perSecond))
		time.Sleep(time.Until(due))
		err := call(i)
		latencies[i] = time.Since(due)
		return err
	})
}

// Background calls do now and once per interval, and catches up if it falls behind. It ends when a
// call fails or stop is called, which returns that failure.
func Background(interval time.Duration, do func() error) (stop func() error) {
	stopping, done := make(chan struct{}), make(chan error, 1)
	go func() {
		var err error
		defer func() { done <- err }()
		for due := time.Now(); err == nil; due = due.Add(interval) {
			select {
			case <-stopping:
				return
			case <-time.After(time.Until(due)):
				err = do()
			}
		}
	}()
	return func() error { close(stopping); return <-done }
}
