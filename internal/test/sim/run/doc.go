// Command run runs the cluster simulator, either on one seed for debugging or on many seeds to find
// a failure.
//
//	go run ./internal/test/sim/run -seed 17 -v          one seed, with every event
//	go run ./internal/test/sim/run -seeds 2000          seeds 1 to 2000, on all cores
//
// It prints statistics and, for each failing seed, the command that reproduces it.
package main
