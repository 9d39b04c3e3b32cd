// Package logflow keeps logging from harming the process. A [Queue] isolates the process from a log
// reader that stalls, and a [Limiter] bounds the lines that remote callers can cause. Both count
// the lines that they drop.
package logflow
