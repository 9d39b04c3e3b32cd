// Package mutations is a catalogue of known bugs in systems like this one, each expressed as an
// edit of the production code. It measures whether the tests would detect them.
//
// The command sim/mutations/run (`make mutants`) injects the mutations one at a time. For each, it
// runs the simulator and the tests of the affected packages, and prints the seed and the tests that
// kill the mutant. A surviving mutant is a gap in the tests.
//
// # Injection
//
// The runner edits a copy of the file and passes it to the compiler with go build -overlay. The
// source tree is never modified, and the production code has no switch, tag or hook for mutations.
//
// # Invariants
//
//   - The old text of every edit occurs exactly once in the named function. The normal test suite
//     checks this, so the catalogue cannot go stale unnoticed.
//   - Every listed bug has a mutation, or a reason why it cannot occur in this code.
//   - A mutation is a plausible programming mistake, not one that any test would trivially detect.
package mutations
