// Package stepwise lets a simulation run blocking code in steps, on a simulated clock.
//
// Some background work is a long sequence of requests and proposals that it shares with the handlers
// of client requests. A second, non-blocking version of that code would escape the tests. Instead, the
// code waits, sets timeouts and starts concurrent work only through this package.
//
// With an ordinary context, each function does what its counterpart in the standard library does. With
// the context of a [Runner], the work is a coroutine: it runs only during [Runner.Step], never
// concurrently with the caller, and is suspended wherever it would block. Such work must not hold a
// mutex while it waits, and must not wait for ctx.Done, which does not reflect simulated timeouts.
package stepwise
