// Package measure contains the code that the benchmarks share: alternating rounds and load
// generators (rounds.go), statistics and tables (report.go), CPU and memory usage on Linux
// (usage.go), and phases that run in a process of their own (phase.go).
package measure
