// Command run plants the bugs of the catalogue one at a time and looks what notices: the simulator, over seeds from 1
// on, and the tests of the packages concerned. The tree is not touched; every mutant is built from an overlay.
//
//	go run ./internal/test/sim/mutations/run                  all of them
//	go run ./internal/test/sim/mutations/run -list            prints them, and who is to notice each; nothing is run
//	go run ./internal/test/sim/mutations/run -only figure-8   one, with what it says as it dies
//	go run ./internal/test/sim/mutations/run -bugs 29-53      those of the log, segments and proofs
//
// It first runs the same commands without any bug, which must pass. At the end it prints a table of what killed each
// mutant, and it fails when one survives.
package main
