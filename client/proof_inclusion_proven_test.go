package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

func TestGetIsProven(t *testing.T) {
	f, c, _ := signedFake(t, Options{})
	ctx := context.Background()
	f.all[8].Principal = "alice"
	f.all[8].LeafHash = merkle.LeafHash(f.record(&f.all[8]))
	f.leaves[8] = f.all[8].LeafHash
	v, err := c.Get(ctx, "k1", GetOptions{})
	if err != nil || string(v.Data) != "second" || v.Seq != 8 || v.Principal != "alice" {
		t.Fatalf("%+v, %v", v, err)
	}
	if pin := c.Pin(); pin.Size != 20 || !strings.Contains(c.PinNote(), "\n— "+origin) {
		t.Errorf("pinned %+v, %q", pin, c.PinNote())
	}
	if v, err := c.Get(ctx, "k1", GetOptions{Version: AtSeq(1)}); err != nil || v.Seq != 1 {
		t.Errorf("%+v, %v", v, err)
	}
	if want := (Proven{Current, 20, c.Pin(), false}); v.Proven != want {
		t.Errorf("proven %+v, want %+v", v.Proven, want)
	}
	var absent *Error
	if _, err := c.Get(ctx, "none", GetOptions{}); !errors.As(err, &absent) || absent.Code != CodeKeyNotFound || absent.Proven != v.Proven {
		t.Errorf("a missing key: %v", err)
	}
	e, err := c.Verify(ctx, "k2", VerifyOptions{})
	if err != nil || !e.Signed {
		t.Errorf("%+v, %v", e, err)
	}
}

// Get rejects everything that Verify rejects, and metadata that differs from the record.
func TestGetRejectsForgedProofs(t *testing.T) {
	f, c, _ := signedFake(t, Options{InclusionOnly: true})
	ctx := context.Background()
	b, err := json.Marshal(f.proof(&f.all[3]))
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range lies(decode(b)) {
		f.tamper = func(path string, doc map[string]any) {
			if strings.HasPrefix(path, "/verify/") {
				l.change(doc)
			}
		}
		if v, err := c.Get(ctx, "k1", GetOptions{}); !Refused(err) || v != nil {
			t.Errorf("%s: %+v, %v", l.name, v, err)
		}
	}
	f.tamper = nil
	honest := f.all[8]
	for name, tamper := range map[string]func(e *Entry){
		"another value":        func(e *Entry) { e.Value = []byte("SECOND") },
		"another time":         func(e *Entry) { e.Time = e.Time.Add(1000) },
		"another content type": func(e *Entry) { e.ContentType = "text/html" },
	} {
		f.all[8] = honest
		forged := honest
		tamper(&forged)
		proof := f.proof(&honest)
		f.all[8] = forged
		f.tamper = func(path string, doc map[string]any) {
			if strings.HasPrefix(path, "/verify/") {
				b, _ := json.Marshal(proof)
				clear(doc)
				for k, v := range decode(b) {
					doc[k] = v
				}
			}
		}
		if v, err := c.Get(ctx, "k1", GetOptions{}); !errors.As(err, new(*ProofError)) {
			t.Errorf("%s: %+v, %v", name, v, err)
		}
	}
}

// The server returns a genuine version, but not the requested one.
func TestWrongVersionIsRejected(t *testing.T) {
	_, c, _ := signedFake(t, Options{InclusionOnly: true})
	for _, s := range []Selector{AsOfSeq(7), AsOfTime(c.opts.Now().AddDate(-10, 0, 0))} {
		// The fake ignores these selectors and returns the newest version.
		if v, err := c.Get(context.Background(), "k1", GetOptions{Version: s}); !errors.As(err, new(*ProofError)) {
			t.Errorf("%s: %+v, %v", s.name, v, err)
		}
	}
	if _, err := c.Get(context.Background(), "k1", GetOptions{Version: AsOfSeq(8)}); err != nil {
		t.Error(err)
	}
}

func TestSignaturesAreChecked(t *testing.T) {
	t.Run("current", func(t *testing.T) { testSignatures(t, Options{}) })
	t.Run("inclusion", func(t *testing.T) { testSignatures(t, Options{InclusionOnly: true}) })
}

// replaceCheckpoint returns a tamper function that replaces the checkpoint of every proof.
func replaceCheckpoint(note string) func(string, map[string]any) {
	return func(path string, doc map[string]any) {
		if strings.HasPrefix(path, "/verify/") {
			ledgerOf(doc)["checkpoint"] = note
		} else if doc["checkpoint"] != nil {
			doc["checkpoint"] = note
		}
	}
}

func testSignatures(t *testing.T, o Options) {
	ctx := context.Background()
	f, c, k := signedFake(t, o)
	other := ledgerKey(t, 2)
	get := func() error { _, err := c.Get(ctx, "k1", GetOptions{}); return err }

	f.signer.keys = []*sign.Key{other}
	var unsigned *UnsignedError
	if err := get(); !errors.As(err, &unsigned) || len(unsigned.By) != 1 || !strings.HasPrefix(other.Verifier(), unsigned.By[0]+"+") {
		t.Errorf("another key: %v", err)
	}
	f.signer.keys = nil
	if err := get(); !errors.As(err, &unsigned) || len(unsigned.By) != 0 {
		t.Errorf("no key: %v", err)
	}
	if c.Pin().Origin != "" {
		t.Error("pinned without a signature")
	}
	f.signer.keys = []*sign.Key{other, k}
	if err := get(); err != nil {
		t.Errorf("both keys: %v", err)
	}
	// Accepted checkpoints are cached by their whole text, so a changed signature is noticed.
	f.signer.keys = []*sign.Key{k}
	if err := get(); err != nil {
		t.Fatal(err)
	}
	honest := f.checkpoint(20)
	for at := range honest {
		f.tamper = replaceCheckpoint(flip(honest, at))
		if err := get(); !Refused(err) {
			t.Errorf("%q changed at %d: %v", honest, at, err)
		}
	}
	f.tamper = replaceCheckpoint(flip(honest, lastSignature(honest)))
	if err := get(); !errors.As(err, new(*SignatureError)) {
		t.Errorf("a wrong signature: %v", err)
	}
}

func TestRollbackAndFork(t *testing.T) {
	ctx := context.Background()
	f, c, _ := signedFake(t, Options{})
	if _, err := c.Get(ctx, "k1", GetOptions{}); err != nil {
		t.Fatal(err)
	}
	pin, note := c.Pin(), c.PinNote()
	f.all, f.leaves = f.all[:15], f.leaves[:15]
	var back *RollbackError
	if _, err := c.Get(ctx, "k1", GetOptions{}); !errors.As(err, &back) || back.Pinned != pin || back.Seen.Size != 15 {
		t.Errorf("ledger rolled back to 15 entries: err = %v", err)
	}
	for range 10 {
		f.add(OpPut, "other", "x", "")
	}
	var fork *ForkError
	if _, err := c.Get(ctx, "k1", GetOptions{}); !errors.As(err, &fork) || fork.PinnedNote != note || fork.SeenNote != f.checkpoint(25) {
		t.Errorf("another history, signed by the same key: %v", err)
	}
	if c.Pin() != pin {
		t.Error("the pin moved")
	}
	// A lagging node returns an older checkpoint, but can still prove consistency.
	f, c, _ = signedFake(t, Options{})
	if _, err := c.Get(ctx, "k1", GetOptions{}); err != nil {
		t.Fatal(err)
	}
	f.lag = 5
	if _, err := c.Get(ctx, "k1", GetOptions{}); err != nil {
		t.Error(err)
	}
}

// While the ledger cannot sign, entries under an earlier signed checkpoint stay readable, and newer
// ones do not.
func TestReadsWithoutSigner(t *testing.T) {
	ctx := context.Background()
	f, c, _ := signedFake(t, Options{})
	f.signer.shown = f.checkpoint(20)
	f.signer.keys = nil
	f.add(OpPut, "late", "x", "")
	for range 2 { // first without a pin, then with one
		if _, err := c.Get(ctx, "k1", GetOptions{}); err != nil {
			t.Fatal(err)
		}
		if c.Pin().Size != 20 {
			t.Errorf("pinned %+v", c.Pin())
		}
	}
	var unsigned *UnsignedError
	if _, err := c.Get(ctx, "late", GetOptions{}); !errors.As(err, &unsigned) || unsigned.Checkpoint.Size != 21 {
		t.Error(err)
	}
	// An unsigned pin is not sufficient either, even though the caller trusts it.
	shown := f.signer.shown
	f.signer.shown = ""
	d := f.client(Options{Verifiers: c.Verifiers(), Pin: c.Pin()})
	if _, err := d.Get(ctx, "k1", GetOptions{}); !errors.As(err, &unsigned) {
		t.Error(err)
	}
	// A proof of inclusion has its own search for a signed checkpoint.
	if _, err := d.Get(ctx, "k1", GetOptions{InclusionOnly: true}); !errors.As(err, &unsigned) {
		t.Error(err)
	}
	f.signer.shown = shown
	// The origin of an unsigned checkpoint is ignored, because a restored ledger signs under
	// another.
	f.tamper = func(path string, doc map[string]any) {
		if strings.HasPrefix(path, "/verify/") {
			ledgerOf(doc)["checkpoint"] = "former." + f.checkpoint(21)
		}
	}
	if _, err := c.Get(ctx, "k1", GetOptions{}); err != nil {
		t.Error(err)
	}
	f.tamper = nil
	// An unsigned tree that is inconsistent with the signed one proves nothing.
	f.all[3].Value = []byte("forged")
	f.all[3].LeafHash = merkle.LeafHash(f.record(&f.all[3]))
	f.leaves[3] = f.all[3].LeafHash
	if _, err := c.Get(ctx, "k1", GetOptions{InclusionOnly: true}); !errors.As(err, new(*ForkError)) {
		t.Error(err)
	}
	if _, err := c.Get(ctx, "k1", GetOptions{}); !errors.As(err, new(*ProofError)) {
		t.Error(err)
	}
	if got, err := c.Checkpoint(ctx); err != nil || got.Size != 20 || got.Note != f.signer.shown {
		t.Errorf("%+v, %v", got, err)
	}
}

// Two checkpoints extend the pin and are checked against it concurrently. The second must also be
// checked against the first.
func TestConcurrentExtensionsOfPin(t *testing.T) {
	at := func(size uint64) tlog.Checkpoint {
		return tlog.Checkpoint{Origin: origin, Size: size, Root: merkle.Hash{byte(size)}}
	}
	h := history{pin: at(20)}
	if !h.add("22", at(22), at(20), 0, true) || h.add("25", at(25), at(20), 0, true) || h.pin != at(22) || h.signed != at(22) {
		t.Errorf("pinned %+v", h.pin)
	}
	if !h.add("15", at(15), at(20), 0, true) || h.pin != at(22) || h.signed != at(22) {
		t.Errorf("a prefix of the earlier pin is one of the later, too: %+v", h.pin)
	}
	if h.startEra(); h.add("23", at(23), at(22), 0, true) {
		t.Error("checked against a pin that the caller has replaced")
	}
}

// Concurrent reads share one consistency proof for a new checkpoint.
func TestManyReadsShareOneProof(t *testing.T) {
	ctx := context.Background()
	f, c, _ := signedFake(t, Options{})
	if _, err := c.Get(ctx, "k1", GetOptions{}); err != nil {
		t.Fatal(err)
	}
	for round := range 3 {
		f.add(OpPut, fmt.Sprint("new", round), "x", "")
		before := f.asked()
		var all sync.WaitGroup
		for i := range 30 {
			all.Go(func() {
				if _, err := c.Get(ctx, fmt.Sprintf("k%d", 3+i%5), GetOptions{}); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		if n := f.asked() - before; n != 1 {
			t.Errorf("%d consistency proofs for one checkpoint", n)
		}
	}
	for i := range 3 * maxAccepted {
		f.add(OpPut, "more", fmt.Sprint(i), "")
		if _, err := c.Get(ctx, "more", GetOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if n := len(c.history.accepted); n > maxAccepted {
		t.Errorf("%d checkpoints are kept", n)
	}
}

// A checkpoint that was accepted before a verifier key was set must be checked again.
func TestSetVerifiersDropsAcceptedCheckpoints(t *testing.T) {
	ctx := context.Background()
	f, c := newFake(t)
	fill(f)
	if _, err := c.Verify(ctx, "k1", VerifyOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := c.SetVerifiers(ledgerKey(t, 1).Verifier()); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Get(ctx, "k1", GetOptions{}); !errors.As(err, new(*UnsignedError)) {
		t.Error(err)
	}
}

func TestVerifiersAreChecked(t *testing.T) {
	k := ledgerKey(t, 1)
	for name, o := range map[string]Options{
		"no key":        {Verifiers: []string{"hello"}},
		"a private key": {Verifiers: []string{k.Secret()}},
		"an age alone":  {MaxAge: 1},
		"a policy":      {Policy: quorum(1)},
		"a changed one": {Verifiers: []string{flip(k.Verifier(), len(k.Verifier())-5)}},
	} {
		if _, err := New(nil, o); err == nil || strings.Contains(err.Error(), k.Secret()[20:]) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := New(nil, Options{Verifiers: []string{" " + k.Verifier() + "\n"}}); err != nil {
		t.Error(err)
	}
}

// quorum is a policy that accepts checkpoints of at least this size.
type quorum uint64

func (q quorum) Open(text string, verifiers ...string) (sign.Signed, error) {
	c, err := sign.Open(text, verifiers...)
	if err != nil {
		return sign.Signed{Checkpoint: c, Note: text}, err
	}
	if c.Size < uint64(q) {
		return sign.Signed{Checkpoint: c, Note: text}, errors.New("one witness has not signed")
	}
	return sign.Signed{Checkpoint: c, Note: text}, nil
}

func TestPolicyIsMet(t *testing.T) {
	ctx := context.Background()
	f, c, k := signedFake(t, Options{Policy: quorum(21)})
	var lacks *UnwitnessedError
	if _, err := c.Get(ctx, "k1", GetOptions{}); !errors.As(err, &lacks) || !isInconclusive(err) || c.Pin().Origin != "" {
		t.Error(err)
	}
	f.add(OpPut, "more", "x", "")
	e, err := c.Verify(ctx, "k1", VerifyOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if e.CheckPolicy(quorum(22), k.Verifier()) == nil || e.CheckPolicy(quorum(21), k.Verifier()) != nil {
		t.Error("a policy by itself")
	}
	c.SetPolicy(quorum(30)) // Previously accepted checkpoints are checked again.
	if _, err := c.Get(ctx, "k1", GetOptions{}); !errors.As(err, &lacks) {
		t.Error(err)
	}
}
