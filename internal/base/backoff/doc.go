// Package backoff computes the delays between retries. It reads no clock and has no source of
// randomness, so callers can be tested deterministically.
package backoff
