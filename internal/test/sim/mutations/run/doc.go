// Command run injects the mutations of the catalogue one at a time and reports what detects each:
// the simulator, on seeds from 1 up, or the tests of the affected packages. It builds each mutant
// from an overlay and does not modify the source tree.
//
//	go run ./internal/test/sim/mutations/run                  run all mutations
//	go run ./internal/test/sim/mutations/run -list            list the mutations and their expected killers
//	go run ./internal/test/sim/mutations/run -only figure-8   run one and print its failure
//	go run ./internal/test/sim/mutations/run -bugs 29-53      run those of the log, segments and proofs
//
// It first runs the same commands on the unmodified code, where they must pass. At the end it
// prints a table of what killed each mutant, and it fails if any survives.
package main
