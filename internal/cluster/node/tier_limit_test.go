package node

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

type limitedStore struct {
	objstore.Store
	maxBytes int64
}

func (s limitedStore) MaxObjectBytes() int64 { return s.maxBytes }

func TestCompactionsFitTheStore(t *testing.T) {
	for maxBytes, want := range map[int64]int{1000: 0, 1 << 20: 1} {
		store := limitedStore{newObjects(), maxBytes}
		o := Options{FS: vfs.NewMem(), Dir: "data", NodeID: 1, RaftAddr: raftAddr(1), HTTPAddr: httpAddr(1),
			Tier: &tier.Options{Store: store, Ranges: objstore.NewRanges(store, objstore.RangesOptions{})}}
		o.Ledger.CompactFanIn = -1
		n, err := Open(o)
		testkit.NoError(t, err)
		for range 2 {
			_, err := n.Write(t.Context(), put("k", "v"))
			testkit.NoError(t, err)
			_, err = n.Seal(t.Context())
			testkit.NoError(t, err)
		}
		if got := len(n.Ledger().MergesLeft(true)); got != want {
			t.Errorf("with objects of up to %d bytes: %d compactions, want %d", maxBytes, got, want)
		}
		testkit.NoError(t, n.Close())
	}
}
