package node

import (
	"testing"

	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestSegmentsAloneAreEvidence(t *testing.T) {
	opts := &tier.Options{Store: objstore.NewMem(objstore.MemOptions{})}
	if s := InspectStore(t.Context(), opts); s.InUse || s.Problem != "" {
		t.Errorf("an empty store: %+v", s)
	}
	if _, err := opts.Store.Put(t.Context(), objstore.SegmentPrefix+"a", objstore.BytesBody([]byte("a")), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	if s := InspectStore(t.Context(), opts); !s.InUse || s.Published {
		t.Errorf("a store with a segment: %+v", s)
	}
}
