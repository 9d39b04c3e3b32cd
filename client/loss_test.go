package client

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

func TestAcceptLossAfterRestore(t *testing.T) {
	for _, written := range []int{0, 9} {
		before, _, old := signedFake(t, Options{})
		after, _, _ := signedFake(t, Options{})
		kept, file := uint64(len(after.all)), filepath.Join(t.TempDir(), "trust")
		before.grow("lost", 3)
		if _, err := before.client(Options{Verifiers: []string{old.Verifier()}, StateFile: file}).Checkpoint(t.Context()); err != nil {
			t.Fatal(err)
		}
		key := after.failOver(func(c *sign.Change) { c.Former.Root = merkle.Hash{} })
		after.grow("new", written)
		o := Options{Verifiers: []string{key.Verifier()}, StateFile: file}
		first, second, declared := after.client(o), after.client(o), after.signer.changes

		after.signer.changes = nil
		if _, err := first.AcceptLoss(t.Context()); !errors.As(err, new(*ForkError)) {
			t.Errorf("a loss that the ledger does not declare: %v", err)
		}
		after.signer.changes = declared
		for _, c := range []*Client{first, second} {
			if lost, ok := errors.AsType[*LostTailError](verifyK1(t, c)); !ok || !isInconclusive(lost) || lost.End.Size != kept {
				t.Fatalf("before accepting: %v", verifyK1(t, c))
			}
			if loss, err := c.AcceptLoss(t.Context()); err != nil || *loss != (Loss{kept, kept + 2}) {
				t.Fatalf("accepted %v, %v", loss, err)
			}
			if s, err := trust.Load(file); err != nil || s.Pin.Origin != key.Origin() || verifyK1(t, c) != nil {
				t.Errorf("after accepting: %v, %v, %v", s.Pin, err, verifyK1(t, c))
			}
		}
		if loss, err := after.client(o).AcceptLoss(t.Context()); loss != nil || err != nil {
			t.Errorf("a new client: %v, %v", loss, err)
		}
	}
}

func TestLossOfAnUnlistedRestoreIsNoFork(t *testing.T) {
	before, _, _ := signedFake(t, Options{})
	after, _, _ := signedFake(t, Options{})
	before.grow("lost", 3)
	after.failOver(nil)
	after.grow("new", 9)
	key := after.failOver(func(c *sign.Change) { c.Former.Root = merkle.Hash{} })
	after.signer.changes = after.signer.changes[len(after.signer.changes)-1:] // only the latest restore
	pin := before.pinAt(uint64(len(before.all)))
	loss, err := after.client(Options{Verifiers: []string{key.Verifier()}, Pin: pin}).AcceptLoss(t.Context())
	if err != nil || *loss != (Loss{0, pin.Size - 1}) {
		t.Errorf("accepted %v, %v", loss, err)
	}
}
