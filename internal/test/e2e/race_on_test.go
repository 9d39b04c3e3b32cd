//go:build race

package e2e

// raceEnabled reports whether the tests and the binaries under test use the race detector.
const raceEnabled = true
