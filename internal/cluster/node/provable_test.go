package node

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestProvable checks that proofs of absence cover the latest writes, and cause no unnecessary
// trees and no segment.
func TestProvable(t *testing.T) {
	n := openNode(t, testOptions(vfs.NewMem()))
	ctx := context.Background()
	latest := func(key string, size uint64) (newest, asOf uint64, found bool) {
		t.Helper()
		if err := n.Provable(ctx, []byte(key), []byte(key+"\x00"), size); err != nil {
			t.Fatal(err)
		}
		p, err := prove.New(n.Ledger()).ProveLatest([]byte(key), prove.LatestOptions{}, nil)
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
	// a proof over no entries would be meaningless
	if _, asOf, found := latest("b", 0); asOf != first+1 || found {
		t.Fatalf("the first proof: as of %d, %v", asOf, found)
	}
	second := write("a")
	if newest, _, found := latest("a", 0); !found || newest != second {
		t.Fatalf("the newest version is %d (%v), want %d", newest, found, second)
	}
	last := write("b")
	if newest, asOf, _ := latest("a", 0); newest != second || asOf > last {
		t.Fatalf("a is proven as of %d, after an unnecessary tree", asOf)
	}
	if _, asOf, _ := latest("a", last+1); asOf <= last {
		t.Fatalf("a is proven as of %d, want %d", asOf, last+1)
	}

	write("a")
	n.trees.proposing <- struct{}{} // simulate a tree in progress
	gone, cancel := context.WithCancel(ctx)
	cancel()
	var rejected *nodeapi.Unavailable
	if err := n.Provable(gone, []byte("a"), nil, 0); !errors.As(err, &rejected) {
		t.Errorf("with a canceled context: %v", err)
	}
	<-n.trees.proposing
	if got := n.Ledger().Manifest().Segments; len(got) > 0 {
		t.Errorf("proofs created the segments %v", got)
	}
}

// TestProvableOfManyKeys checks that the record of a tree does not itself call for another tree,
// even for a range with too many keys to examine.
func TestProvableOfManyKeys(t *testing.T) {
	opts := testOptions(vfs.NewMem())
	opts.Ledger.SealBytes = 1 << 20 // The record of an automatic seal would be another entry.
	n := openNode(t, opts)
	cmd := &ledger.Command{}
	for i := range 1500 {
		cmd.Ops = append(cmd.Ops, put(fmt.Sprint(i), "").Ops...)
	}
	if _, err := n.Write(t.Context(), cmd); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		if err := n.Provable(t.Context(), nil, nil, 0); err != nil {
			t.Fatal(err)
		}
	}
	if size := n.Ledger().NextSeq(); size != 1501 {
		t.Errorf("the ledger has %d entries, want the writes and one record", size)
	}
}
