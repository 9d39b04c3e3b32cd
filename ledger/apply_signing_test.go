package ledger

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

func signingKey(t testing.TB, seed byte) *sign.Key {
	k, err := sign.NewKey("example.com/ledger", rand.NewChaCha8([32]byte{seed}))
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// signersCommand returns a command that makes k the ledger's signing key.
func signersCommand(t testing.TB, now *sign.State, reason sign.Reason, k *sign.Key) []byte {
	c := sign.Change{Origin: k.Origin(), Cluster: "c", Reason: reason, Keys: []sign.Public{{Verifier: k.Verifier()}}}
	if now != nil {
		c.After = now.Changes
	}
	text, err := c.Sign(k)
	if err != nil {
		t.Fatal(err)
	}
	data, err := command.EncodeSigners(command.Signers{Principal: "root", Note: text})
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func signedCommand(t testing.TB, k *sign.Key, size uint64, root merkle.Hash) []byte {
	text, err := sign.Checkpoint(&tlog.Checkpoint{Origin: k.Origin(), Size: size, Root: root}, k)
	if err != nil {
		t.Fatal(err)
	}
	data, err := command.EncodeSigned(command.Signed{Shown: true, Note: text})
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// TestSigning checks that the first signing key appends nothing and a later one appends an entry.
// Only a newer signed checkpoint is accepted, and a replica with a different root has diverged.
func TestSigning(t *testing.T) {
	l, old, fresh := newReplica(t, nil).l, signingKey(t, 1), signingKey(t, 2)
	mustApply(t, l, 1, signersCommand(t, nil, sign.Founded, old))
	if l.NextSeq() != 0 || l.Signing().Keys[0].Verifier != old.Verifier() {
		t.Fatalf("%d entries, %+v", l.NextSeq(), l.Signing())
	}
	if r := mustApply(t, l, 2, signersCommand(t, nil, sign.Founded, fresh)); !errors.Is(r.Err, sign.ErrChanged) {
		t.Errorf("a second first key: %v", r.Err)
	}
	mustApply(t, l, 3, putCommand(t, "a", nil))
	size, root := l.Root()
	if r := mustApply(t, l, 4, signedCommand(t, old, size, root)); r.Receipt.Count != 1 || l.Signing().Shown.Size != 1 {
		t.Errorf("%+v, %+v", r, l.Signing())
	}
	if r := mustApply(t, l, 5, signedCommand(t, fresh, size, root)); r.Receipt.Count != 0 {
		t.Errorf("accepted a checkpoint signed by another key")
	}
	r := mustApply(t, l, 6, signersCommand(t, l.Signing(), sign.Lost, fresh))
	e, err := l.Get(command.SignersKey(""), Selector{})
	if err != nil || r.Err != nil || e.Seq != 1 || e.Principal != "root" {
		t.Fatalf("%+v, %+v, %v", r, e, err)
	}
	if change, _, err := sign.ParseChange(string(e.Value)); err != nil || change.Reason != sign.Lost {
		t.Errorf("%+v, %v", change, err)
	}
	size, _ = l.Root()
	var diverged *DivergedError
	if _, err := l.Apply(7, 1, signedCommand(t, fresh, size, merkle.Hash{1})); !errors.As(err, &diverged) {
		t.Errorf("a signed root that this replica does not have: %v", err)
	}
}

// TestSigningAtSealPoint checks that the manifest stores the signing state as of its seal point, so
// that log replay gives every replica the same state.
func TestSigningAtSealPoint(t *testing.T) {
	c, r, k := &cluster{t: t}, newReplica(t, nil), signingKey(t, 1)
	c.add(signersCommand(t, nil, sign.Founded, k))
	c.write(3, 60)
	c.feed(r.l)
	size, root := r.l.Root()
	c.add(signedCommand(t, k, size, root))
	c.add(SealNow())
	c.write(3, 60)
	c.feed(r.l)
	late, lateRoot := r.l.Root()
	c.add(signedCommand(t, k, late, lateRoot))
	c.feed(r.l)
	c.flush(r.l)
	for _, d := range r.l.BuiltRoots() {
		c.add(RecordCommand(d).Data)
	}
	c.feed(r.l)
	c.flush(r.l)
	if got := r.l.Signing().Newest.Size; got != late {
		t.Fatalf("signed up to %d, want %d", got, late)
	}
	if got := r.l.Manifest().Settings; got["verifier_key"] != k.Verifier() || got["origin"] != k.Origin() || len(got) != 2 {
		t.Errorf("settings %v", got)
	}
	r.restart(t, nil)
	if got := r.l.Signing(); got == nil || got.Newest.Size != size {
		t.Errorf("after a restart without log replay: %+v", got)
	}
}

// TestKeyChanges checks that changes are returned in order, under either prefix and among client
// writes to the same key. In a protected ledger each change needs a principal.
func TestKeyChanges(t *testing.T) {
	l := newReplica(t, nil).l
	var want []string
	index := uint64(0)
	apply := func(data []byte) Result {
		t.Helper()
		index++
		return mustApply(t, l, index, data)
	}
	change := func(principal string, k *sign.Key) error {
		c := sign.Change{Origin: k.Origin(), Cluster: "c", Reason: sign.Replaced, After: uint64(len(want)), Keys: []sign.Public{{Verifier: k.Verifier()}}}
		text, err := c.Sign(k)
		if err != nil {
			t.Fatal(err)
		}
		data, err := command.EncodeSigners(command.Signers{Principal: principal, Note: text})
		if err != nil {
			t.Fatal(err)
		}
		if r := apply(data); r.Err != nil {
			return r.Err
		}
		want = append(want, text)
		return nil
	}
	check := func(want []string) {
		t.Helper()
		if got, err := l.KeyChanges(); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q, %v, want %q", got, err, want)
		}
	}
	if err := errors.Join(change("", signingKey(t, 1)), change("", signingKey(t, 2))); err != nil {
		t.Fatal(err)
	}
	for _, value := range []string{"", "eve", strings.Repeat("long", sign.MaxChangeBytes)} {
		apply(mustEncode(t, &Command{Ops: []WriteOp{{Op: tlog.OpPut, Key: command.SignersKey(""), Value: []byte(value)}}}))
	}
	check(want[1:]) // the first key appends nothing
	apply(keyCommand(t, nil, "", "root", access.Admin))
	if err := change("", signingKey(t, 3)); !errors.Is(err, ErrAnonymous) {
		t.Errorf("anonymous signing key change in a protected ledger: %v", err)
	}
	for seed := byte(3); seed < 5; seed++ {
		if err := change("root", signingKey(t, seed)); err != nil {
			t.Fatal(err)
		}
	}
	check(want[1:])
}
