//go:build race

package httpapi

// The race detector pads small allocations, so memory use is not measured when it is enabled.
const raceDetector = true
