//go:build race

package payload

// The race detector pads every small allocation, so memory is not measured under it.
const raceDetector = true
