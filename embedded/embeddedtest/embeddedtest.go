package embeddedtest

import (
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/embedded"
)

// New returns the verifying client of a new in-memory ledger, which is closed when the test ends.
// Each call creates a separate ledger, so tests can run in parallel.
func New(t testing.TB, opts ...embedded.Option) *client.Client {
	t.Helper()
	c, err := embedded.OpenMemory(opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return c
}
