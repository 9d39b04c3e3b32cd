package embeddedtest_test

import (
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/embedded"
	"github.com/scribe-ledger/scribe/embedded/embeddedtest"
)

func writeAndRead(t testing.TB, c *client.Client) {
	t.Helper()
	if _, err := c.Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	if v, err := c.Get(t.Context(), "k", client.GetOptions{}); err != nil || string(v.Data) != "v" || v.Proven.AsOf == 0 {
		t.Fatalf("got %+v, %v", v, err)
	}
}

func TestLedgersAreSeparateAndEndWithTheirTest(t *testing.T) {
	outer := embeddedtest.New(t)
	var inner *client.Client
	t.Run("inner", func(t *testing.T) {
		inner = embeddedtest.New(t)
		writeAndRead(t, inner)
	})
	if _, err := outer.Get(t.Context(), "k", client.GetOptions{}); !client.IsCode(err, client.CodeKeyNotFound) {
		t.Errorf("the other ledger: %v", err)
	}
	if _, err := inner.Get(t.Context(), "k", client.GetOptions{}); !errors.Is(err, client.ErrClosed) {
		t.Errorf("after the test: %v", err)
	}
}

// BenchmarkOpenMemory measures a ledger's whole life: creation, a write, a verified read and Close.
// It bypasses New, whose cleanups would keep every ledger in memory until the benchmark ends.
func BenchmarkOpenMemory(b *testing.B) {
	for b.Loop() {
		c, err := embedded.OpenMemory()
		if err != nil {
			b.Fatal(err)
		}
		writeAndRead(b, c)
		if err := c.Close(); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkWriteAndVerifiedRead(b *testing.B) {
	c := embeddedtest.New(b)
	for b.Loop() {
		writeAndRead(b, c)
	}
}
