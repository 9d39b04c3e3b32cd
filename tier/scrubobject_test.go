package tier

import (
	"context"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestObjectIsScrubbedInSeveralRequests(t *testing.T) {
	data := make([]byte, objectChunkBytes+100)
	data[objectChunkBytes+50] = 1
	store, body := objstore.NewMem(objstore.MemOptions{}), objstore.BytesBody(data)
	_, err := store.Put(t.Context(), "segment", body, objstore.PutOptions{})
	testkit.NoError(t, err)
	bytesRead := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "bytes"}, []string{"what"})
	s := &Scrubber{store: store, metrics: &scrubMetrics{bytes: bytesRead}}
	object := manifest.Object{Name: "segment", Bytes: uint64(len(data)), SHA256: body.SHA256}
	unpaced := func(context.Context, int) error { return nil }

	if corruption, err := s.readObject(t.Context(), object, unpaced); corruption != nil || err != nil {
		t.Fatalf("an intact object: %v, %v", corruption, err)
	}
	store.Tamper("segment", func(b []byte) []byte {
		b[objectChunkBytes+50] ^= 1
		return b
	})
	if corruption, err := s.readObject(t.Context(), object, unpaced); corruption == nil || err != nil {
		t.Fatalf("a flipped bit in the second chunk: got %v, %v, want corruption", corruption, err)
	}
}
