// Package e2e is the harness of the black-box tests, whose suites are its subpackages. It holds only
// what several suites need. It builds scribe-node and scribe, runs them as processes, and
// interacts with them only through sockets and files. The expected behavior is specified in
// docs/reference/api.md, docs/reference/configuration.md and docs/reference/format. Hashes, proofs
// and records are recomputed here from the RFCs and the record format, independently of the
// packages under test.
//
// A standalone node listens on an ephemeral port and keeps its data in the test's temporary
// directory. Tests poll for a condition with a deadline instead of sleeping. Processes still
// running at the end of a test are killed, and their output is logged if the test failed.
//
// The nodes of a cluster keep their ports across restarts. To inject network faults, a proxy in
// front of each Raft port identifies the dialing node from its hello. Tests log their measurements
// and enforce only the limits that a loaded machine can meet; -quiet enforces the rest. The flags
// are in flags.go, and `make e2e` runs the suites at full size.
//
// When the tests run with the race detector, the binaries are built with it too.
package e2e
