// Command run runs seeds of the cluster simulator: one, to look at it closely, or many, to look for one that fails.
//
//	go run ./internal/test/sim/run -seed 17 -v          one seed, with every event
//	go run ./internal/test/sim/run -seeds 2000          seeds 1 to 2000, on all cores
//
// It prints what the runs came to, and for a seed that fails the command that repeats it.
package main
