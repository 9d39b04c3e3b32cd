//go:build race

package sim

// raceDetector reduces the number of cases: these tests are single-threaded, and the detector makes
// them ten times slower.
const raceDetector = true
