package main

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// callTime is the timeout of a call.
const callTime = 10 * time.Second

// A call performs one request and returns the size of the value.
type call func(ctx context.Context, key string, value []byte) (int, error)

// runCalls runs the load with one caller per connection, and spreads the callers over calls.
func runCalls(l load, calls []call) outcome {
	work := make([]*work, l.conns)
	for i := range work {
		work[i] = newWork(l, i)
	}
	return runCallers(l, func(i int, phase *atomic.Int32, t *tally) {
		callUntilOver(calls[i%len(calls)], l.kind, work[i], phase, t)
	})
}

// runCallers runs one goroutine per caller. Each must return once the phase is over.
func runCallers(l load, caller func(i int, phase *atomic.Int32, t *tally)) outcome {
	var phase atomic.Int32 // 0 warming, 1 measured, 2 over
	tallies := make([]tally, l.conns)
	var callers sync.WaitGroup
	for i := range l.conns {
		callers.Go(func() { caller(i, &phase, &tallies[i]) })
	}
	time.Sleep(l.warm)
	phase.Store(1)
	began := time.Now()
	l.edge()
	time.Sleep(l.measured)
	l.edge()
	elapsed := time.Since(began)
	phase.Store(2)
	callers.Wait()
	var total tally
	for i := range tallies {
		total.merge(&tallies[i])
	}
	return total.outcome(elapsed)
}

func callUntilOver(do call, k kind, w *work, phase *atomic.Int32, t *tally) {
	for phase.Load() < 2 && t.errors < maxErrors {
		number, _ := w.next()
		key := string(appendKey(nil, number))
		var value []byte
		if k == put {
			value = w.appendValue(nil, number)
		}
		ctx, cancel := context.WithTimeout(context.Background(), callTime)
		from := time.Now()
		size, err := do(ctx, key, value)
		took := time.Since(from)
		cancel()
		switch {
		case err != nil:
			t.fail(err.Error())
		case k == get && size != w.size:
			t.fail(fmt.Sprintf("a value of %d bytes", size))
		case phase.Load() == 1:
			t.ok(took)
		}
	}
}
