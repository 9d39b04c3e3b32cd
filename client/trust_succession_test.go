package client

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// failedOver is a ledger after a failover. The lost region has three more entries.
type failedOver struct {
	lost, survivors *fake
	old, next       *sign.Key
	end             uint64
}

func part(t *testing.T) *failedOver {
	p := &failedOver{}
	p.lost, _, p.old = signedFake(t, Options{})
	p.survivors, _, _ = signedFake(t, Options{})
	p.end, p.next = uint64(len(p.lost.all)), p.survivors.failOver(nil, p.old)
	p.lost.grow("lost", 3)
	return p
}

func (f *fake) grow(value string, n int) {
	for range n {
		f.add(OpPut, "more", value, "")
	}
}

// failOver continues under a new origin, with a succession signed by the vouching keys.
func (f *fake) failOver(edit func(*sign.Change), vouching ...*sign.Key) *sign.Key {
	former := f.signer.keys[0].Origin()
	next, err := sign.NewKey(former+"/1f3a99c0", rand.NewChaCha8([32]byte{9}))
	if err != nil {
		f.t.Fatal(err)
	}
	c := sign.Change{Origin: next.Origin(), After: uint64(len(f.signer.changes) + 1), Cluster: "d", Reason: sign.Restored,
		Former: sign.Former{Origin: former, Size: uint64(len(f.all)), Root: merkle.RootOf(f.leaves)}, Keys: []sign.Public{{Verifier: next.Verifier()}}}
	if edit != nil {
		edit(&c)
	}
	text, err := c.Sign(append(vouching, next)...)
	if err != nil {
		f.t.Fatal(err)
	}
	f.signer.keys, f.signer.changes = []*sign.Key{next}, append(f.signer.changes, text)
	return next
}

func (f *fake) pinAt(size uint64) tlog.Checkpoint {
	return tlog.Checkpoint{Origin: origin, Size: size, Root: merkle.RootOf(f.leaves[:size])}
}

func verifyK1(t *testing.T, c *Client) error {
	_, err := c.Verify(t.Context(), "k1", VerifyOptions{})
	return err
}

func TestSuccession(t *testing.T) {
	for _, written := range []int{0, 2, 5} {
		p := part(t)
		p.survivors.grow("new", written)
		for _, keys := range [][]string{{p.old.Verifier()}, {p.next.Verifier()}, {p.old.Verifier(), p.next.Verifier()}, nil} {
			for _, pinned := range []uint64{p.end - 1, p.end, p.end + 1, p.end + 2} {
				name := fmt.Sprintf("%d written, keys %v, pin %d of %d", written, keys, pinned, p.end)
				c := p.survivors.client(Options{Verifiers: keys, Pin: p.lost.pinAt(pinned)})
				if pinned > p.end {
					_ = verifyK1(t, c) // The rejection persists.
					lost, ok := errors.AsType[*LostTailError](verifyK1(t, c))
					if !ok || !isInconclusive(lost) || lost.End != p.lost.pinAt(p.end) || c.Pin().Size != pinned {
						t.Fatalf("%s: %v", name, verifyK1(t, c))
					}
					if keys == nil || pinned == p.end+1 {
						c.SetPin(lost.End)
					} else if loss, err := c.AcceptLoss(t.Context()); err != nil || *loss != (Loss{p.end, pinned - 1}) {
						t.Fatalf("%s: accepted %v, %v", name, loss, err)
					}
				}
				if err := verifyK1(t, c); err != nil || c.Pin().Origin != p.next.Origin() || slices.Contains(c.Verifiers(), p.old.Verifier()) {
					t.Fatalf("%s: %v, pin %v, keys %v", name, err, c.Pin(), c.Verifiers())
				}
				_, err := c.Accept(t.Context(), p.lost.checkpoint(p.end))
				if err != nil && slices.Contains(keys, p.old.Verifier()) || c.Pin().Origin != p.next.Origin() {
					t.Errorf("%s: a checkpoint at the end: %v, pin %v", name, err, c.Pin())
				}
				for _, pin := range []tlog.Checkpoint{c.Pin(), p.lost.pinAt(p.end), {}} {
					c.SetPin(pin)
					if _, err := c.Accept(t.Context(), p.lost.checkpoint(p.end+1)); !errors.As(err, new(*EndedError)) {
						t.Errorf("%s: checkpoint after the end: err = %v", name, err)
					}
				}
			}
		}
	}
}

func TestSuccessionTwice(t *testing.T) {
	p := part(t)
	p.survivors.grow("new", 2)
	last := p.survivors.failOver(nil, p.next)
	c := p.survivors.client(Options{Verifiers: []string{p.old.Verifier()}, Pin: p.lost.pinAt(3)})
	if err := verifyK1(t, c); err != nil || !slices.Equal(c.Verifiers(), []string{last.Verifier()}) {
		t.Error(err, c.Verifiers())
	}
}

func TestInvalidSuccessions(t *testing.T) {
	p := part(t)
	if err := verifyK1(t, p.lost.client(Options{Verifiers: []string{p.next.Verifier()}})); !errors.Is(err, errFormerOrigin) {
		t.Errorf("the new key at the lost region: %v", err)
	}

	f, c, _ := signedFake(t, Options{})
	f.failOver(nil, ledgerKey(t, 2))
	if err := verifyK1(t, c); !errors.As(err, new(*UnsignedError)) || !strings.Contains(err.Error(), "reports a failover") {
		t.Errorf("without the old key: %v", err)
	}

	f, c, old := signedFake(t, Options{})
	c.SetPin(f.pinAt(3))
	f.failOver(func(c *sign.Change) { c.Former.Root[0]++ }, old)
	if err := verifyK1(t, c); !errors.As(err, new(*ForkError)) {
		t.Errorf("an end that is not of the new history: %v", err)
	}

	f, c, old = signedFake(t, Options{Pin: tlog.Checkpoint{Origin: origin, Size: 3, Root: merkle.Hash{1}}})
	f.failOver(nil, old)
	if err := verifyK1(t, c); !errors.As(err, new(*ForkError)) {
		t.Errorf("a history that was rewritten before the end: %v", err)
	}
}

func TestWatchEndsBetweenCompetingFailovers(t *testing.T) {
	for cluster, want := range map[string]error{"a": nil, "b": ErrWatchedLostTail} {
		w := watch{begun: true, generation: 2, cluster: "a"}
		if err := w.enterCluster(t.Context(), 2, cluster); !errors.Is(err, want) {
			t.Errorf("from a to %s: %v", cluster, err)
		}
	}
}

func TestWatchAcrossFailover(t *testing.T) {
	p := part(t)
	for from, want := range map[uint64]error{p.end: nil, p.end + 1: ErrWatchedLostTail} {
		w := watch{c: p.survivors.client(Options{}), begun: true, o: WatchOptions{From: &from}}
		if err := w.enterCluster(t.Context(), 2, "b"); !errors.Is(err, want) {
			t.Errorf("from %d of %d: %v", from, p.end, err)
		}
		if err := w.enterCluster(t.Context(), 3, "b"); err == nil {
			t.Error("the client continued in a cluster whose starting point is unknown")
		}
	}
}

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
		}
		if loss, err := first.AcceptLoss(t.Context()); err != nil || *loss != (Loss{kept, kept + 2}) {
			t.Fatalf("accepted %v, %v", loss, err)
		}
		for _, c := range []*Client{first, second} { // The second one finds the accepted loss in the file.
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
