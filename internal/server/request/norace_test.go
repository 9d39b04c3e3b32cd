//go:build !race

package request

const raceDetector = false
