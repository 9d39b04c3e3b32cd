package node

import (
	"context"
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestProvable: proofs of absence know what was written just now, and nothing is sealed for their sake without need.
func TestProvable(t *testing.T) {
	n := openNode(t, testOptions(vfs.NewMem()))
	ctx := context.Background()
	latest := func(key string, size uint64) (newest, asOf uint64, found bool) {
		t.Helper()
		if err := n.Provable(ctx, []byte(key), []byte(key+"\x00"), size); err != nil {
			t.Fatal(err)
		}
		p, err := n.Ledger().ProveLatest([]byte(key), nil)
		if err != nil {
			t.Fatal(err)
		}
		if found = p.Newest != nil; found {
			newest = p.Newest.Seq
		}
		return newest, p.AsOf, found
	}
	write := func(key string) uint64 {
		t.Helper()
		r, err := n.Write(ctx, put(key, "value"))
		if err != nil {
			t.Fatal(err)
		}
		return r.FirstSeq
	}
	if _, asOf, found := latest("a", 0); asOf != 0 || found {
		t.Fatalf("an empty ledger: as of %d, %v", asOf, found)
	}
	first := write("a")
	if _, asOf, found := latest("b", 0); asOf != first+1 || found { // a proof as of nothing would say nothing
		t.Fatalf("the first proof: as of %d, %v", asOf, found)
	}
	second := write("a")
	if newest, _, found := latest("a", 0); !found || newest != second {
		t.Fatalf("the newest version is %d (%v), want %d", newest, found, second)
	}
	last := write("b")
	if newest, asOf, _ := latest("a", 0); newest != second || asOf > last {
		t.Fatalf("a is proven as of %d, for which nothing had to be sealed", asOf)
	}
	if _, asOf, _ := latest("a", last+1); asOf <= last {
		t.Fatalf("a is proven as of %d, want %d", asOf, last+1)
	}

	write("a")
	n.manualMaintenance.sealing <- struct{}{} // another seal
	gone, cancel := context.WithCancel(ctx)
	cancel()
	var refused *nodeapi.Unavailable
	if err := n.Provable(gone, []byte("a"), nil, 0); !errors.As(err, &refused) {
		t.Errorf("the client is gone: %v", err)
	}
	<-n.manualMaintenance.sealing
}
