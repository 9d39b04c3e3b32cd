package testkit

import (
	"testing"
	"time"
)

// Timeout is how long a test waits for something that takes no time on an idle machine.
const Timeout = time.Minute

// Eventually calls check until it returns "", and otherwise stops the test with its last result.
// The pauses grow with the wait.
func Eventually(t testing.TB, timeout time.Duration, check func() (missing string)) {
	t.Helper()
	start := time.Now()
	for missing := check(); missing != ""; missing = check() {
		waited := time.Since(start)
		if waited > timeout {
			t.Fatalf("timed out after %v: %s", timeout, missing)
		}
		time.Sleep(min(time.Millisecond+waited/50, 50*time.Millisecond))
	}
}

// Await waits until a condition holds, and stops the test after Timeout.
func Await(t testing.TB, what string, holds func() bool) {
	t.Helper()
	Eventually(t, Timeout, func() string {
		if holds() {
			return ""
		}
		return "waiting until " + what
	})
}

// AwaitSuccess calls try until it succeeds, and stops the test after Timeout.
func AwaitSuccess(t testing.TB, try func() error) {
	t.Helper()
	Eventually(t, Timeout, func() string {
		if err := try(); err != nil {
			return err.Error()
		}
		return ""
	})
}
