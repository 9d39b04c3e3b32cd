package node

import (
	"context"
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestSingleNodeSigns checks that a single node generates a signing key and signs its entries.
func TestSingleNodeSigns(t *testing.T) {
	opts := testOptions(vfs.NewMem())
	var stored []*sign.Key
	opts.Signing.Store = func(k *sign.Key) error { stored = append(stored, k); return nil }
	n, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	ctx := context.Background()
	for _, key := range []string{"a", "b", "c"} {
		if _, err := n.Write(ctx, put(key, "v")); err != nil {
			t.Fatal(err)
		}
	}
	signed, err := n.Covering(ctx, 3)
	if err != nil || signed.Size != 3 || len(stored) != 1 {
		t.Fatalf("%+v, %v, keys %v", signed, err, stored)
	}
	if c, err := sign.Open(signed.Note, stored[0].Verifier()); err != nil || c != signed.Checkpoint {
		t.Errorf("%+v, %v", c, err)
	}
	text, err := n.signer.ForArchive(ctx, 2)
	if err != nil {
		t.Fatal(err)
	}
	root, _ := n.Ledger().RootAt(2)
	if c, err := sign.Open(text, stored[0].Verifier()); err != nil || c.Size != 2 || c.Root != root {
		t.Errorf("%+v, %v", c, err)
	}
	if _, err := n.Covering(ctx, 4); !errors.Is(err, merkle.ErrRange) {
		t.Errorf("Covering beyond the ledger's size: %v", err)
	}
}
