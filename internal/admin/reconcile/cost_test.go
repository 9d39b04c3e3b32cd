package reconcile

import (
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
)

// countedBody adds the bytes that are read from a response to a total.
type countedBody struct {
	io.ReadCloser
	total *atomic.Int64
}

func (b countedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.total.Add(int64(n))
	return n, err
}

func batchOf(n int, value string) string {
	ops := make([]string, n)
	for i := range ops {
		ops[i] = fmt.Sprintf("k%d=%s", i, value)
	}
	return strings.Join(ops, ",")
}

func TestLookupsInALargeBatchAreLinear(t *testing.T) {
	const keys = 120
	f := newFork(t, "", batchOf(keys, "1"), batchOf(keys, "2"))
	counts, err := f.tail.Show(t.Context(), func(*Row) error { return nil })
	f.must(err)
	// Each concurrent lookup may list the batch once, at less than 400 bytes per entry.
	if got, limit := f.received.Load(), int64(keys*400*(lookupConcurrency+4)); got > limit || counts[Conflict] != keys {
		t.Errorf("read %d bytes, want at most %d; counts: %v", got, limit, counts)
	}
}

func TestOvertakenRunSkipsExistingCompanions(t *testing.T) {
	const keys = 300
	lost := batchOf(keys, "1")
	f, writes := newFork(t, "", lost, ""), 0
	f.beforeWrite(3, func() {
		f.must(f.append(All))
		f.before = func() error {
			writes++
			return nil
		}
	})
	f.must(f.append(All))
	f.want(strings.ReplaceAll(lost, ",", " "), keys)
	if writes > keys/4 {
		t.Errorf("the overtaken run sent %d writes for %d keys", writes, keys)
	}
}
