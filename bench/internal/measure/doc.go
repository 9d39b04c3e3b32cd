// Package measure runs each phase of a benchmark in its own process, so that no memory, cache or
// goroutine carries over to the next, and formats the results.
package measure
