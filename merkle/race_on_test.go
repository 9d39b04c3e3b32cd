//go:build race

package merkle_test

// sizeStride skips sizes under the race detector, which adds nothing to these single-threaded
// checks.
const sizeStride = 7
