// Package backoff computes the delays between retries, and waits for them. Delay reads no clock and
// has no source of randomness, so callers can be tested deterministically.
package backoff
