package tier_test

import (
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestDigestListsFollowTheSegments(t *testing.T) {
	n, _, store := openLiveTiered(t, func(o *node.Options) {
		o.Ledger.SealBytes = 1 << 20
		o.Tier.DeleteAfter = time.Second
	})
	const segments = 4
	for range segments {
		sealLargeSegment(t, n)
	}
	if _, err := n.Tier(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	list := func() (names []string) {
		page, err := store.List(t.Context(), objstore.DigestListPrefix, "", 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range page.Objects {
			names = append(names, o.Key)
		}
		return names
	}
	want := list()
	if len(want) != segments {
		t.Fatalf("the store has the lists %v", want)
	}
	testkit.Await(t, "the key index is built", func() bool { return n.Ledger().IndexedSegments() == segments })

	foreign := objstore.DigestListPrefix + "notes"
	for _, name := range []string{foreign, objstore.DigestListName(0, 1, merkle.Hash{1})} {
		if _, err := store.Put(t.Context(), name, objstore.BytesBody([]byte("x")), objstore.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if err := store.Delete(t.Context(), want[0]); err != nil {
		t.Fatal(err)
	}
	want = append(want, foreign)
	testkit.Await(t, "the lists are reconciled", func() bool { return slices.Equal(list(), want) })
}
