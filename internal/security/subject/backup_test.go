package subject

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A gatedStore holds each read of a key until maxRequests of them are in flight.
type gatedStore struct {
	objstore.Store
	reads atomic.Int64
	full  chan struct{}
}

func (s *gatedStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	if strings.HasPrefix(key, keysPrefix) {
		if s.reads.Add(1) == maxRequests {
			close(s.full)
		}
		select {
		case <-s.full:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return s.Store.Get(ctx, key, off, n)
}

func TestBackupReadsNewKeysConcurrently(t *testing.T) {
	l, objects := newMemLedger(), objstore.NewMem(objstore.MemOptions{})
	writer, gated := newMember(t, l, objects), &gatedStore{Store: objects, full: make(chan struct{})}
	c, err := OpenCopy(t.Context(), objstore.NewMem(objstore.MemOptions{}))
	if err != nil {
		t.Fatal(err)
	}
	for round, added := range []int{maxRequests, 1} {
		for i := range added {
			writer.write(fmt.Sprint(round, "/", i), "value")
		}
		for o, err := range newMember(t, l, gated).BackupExcept(t.Context(), ParseDigests(c.Digests())) {
			if err == nil {
				_, err = c.Add(t.Context(), []Object{o})
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	if reads := gated.reads.Load(); reads != maxRequests+1 || c.Len() != maxRequests+1 {
		t.Errorf("%d reads copied %d keys, want %d of each", reads, c.Len(), maxRequests+1)
	}
}
