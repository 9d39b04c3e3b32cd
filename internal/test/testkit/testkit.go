package testkit

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
)

// NoError stops the test if err is not nil.
func NoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Allocated returns the number of bytes that the process allocates while f runs. ReadMemStats first
// flushes the allocator's caches. With runtime/metrics, a garbage collection during f would flush
// them instead, and add megabytes of earlier allocations to the result.
func Allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// CheckAllocBound runs f and fails if it allocates more than the input size plus 1 MiB.
func CheckAllocBound(t testing.TB, input int, f func()) {
	t.Helper()
	if got := Allocated(f); got > uint64(input)+1<<20 {
		t.Fatalf("%d bytes allocated for an input of %d", got, input)
	}
}

// Output collects text that other goroutines write, such as a log. It is safe for concurrent use.
type Output struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.buf.Write(p)
}

func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.buf.String()
}

// Await waits until the output contains text.
func (o *Output) Await(t testing.TB, text string) {
	t.Helper()
	Eventually(t, Timeout, func() string {
		if got := o.String(); !strings.Contains(got, text) {
			return fmt.Sprintf("no %q in\n%s", text, got)
		}
		return ""
	})
}

// SkipIfShort skips a test whose nodes run in one goroutine.
func SkipIfShort(t testing.TB) {
	if testing.Short() {
		t.Skip("the short tests are for the race detector, and this test runs in one goroutine")
	}
}
