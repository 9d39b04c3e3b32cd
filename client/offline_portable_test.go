package client

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

func TestPortableProof(t *testing.T) {
	ctx := context.Background()
	f, c, k := signedFake(t, Options{})
	e, err := c.Verify(ctx, "k1", VerifyOptions{})
	if err != nil {
		t.Fatal(err)
	}
	text, err := e.Portable()
	if err != nil {
		t.Fatal(err)
	}
	got, err := CheckPortable(text, ledgerKey(t, 9).Verifier(), k.Verifier())
	if err != nil || !got.Signed || string(got.Record.Key) != "k1" || got.Record.Seq != 8 || got.Checkpoint != c.Pin() {
		t.Fatalf("%+v, %v", got, err)
	}
	if err := got.CheckValue([]byte("secone")); !errors.As(err, new(*ProofError)) || got.ValueChecked {
		t.Errorf("another value: %v", err)
	}
	if err := got.CheckValue([]byte("second")); err != nil || !got.ValueChecked {
		t.Error(err)
	}
	// The verified evidence encodes to the same text.
	if again, err := got.Portable(); err != nil || again != text {
		t.Errorf("%q, %v", again, err)
	}
	keyID := strings.LastIndex(text, " ") + 1 // 4 bytes in 6 base64 digits
	for at := range text {
		e, err := CheckPortable(flip(text, at), k.Verifier())
		if isOtherKey := keyID <= at && at < keyID+6 && isInconclusive(err); !Refused(err) && !isOtherKey || e == nil || e.Signed {
			t.Errorf("changed at %d: %v", at, err)
		}
	}
	for _, verifiers := range [][]string{nil, {ledgerKey(t, 2).Verifier()}} {
		if _, err := CheckPortable(text, verifiers...); !errors.As(err, new(*UnsignedError)) {
			t.Errorf("trusting %v: %v", verifiers, err)
		}
	}

	// Try another entry's record with a valid proof, no record, and a record from another position.
	p, err := tlog.ParseProof(text)
	if err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func(*tlog.Proof){
		"another entry": func(p *tlog.Proof) { p.Extra = f.record(&f.all[3]) },
		"no record":     func(p *tlog.Proof) { p.Extra = nil },
		"another index": func(p *tlog.Proof) { p.Index = 9 },
	} {
		q := p
		change(&q)
		text, err := q.Text()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := CheckPortable(text, k.Verifier()); !errors.As(err, new(*ProofError)) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := CheckPortable(strings.Repeat("a", tlog.MaxProofBytes+1), k.Verifier()); !errors.As(err, new(*ProofError)) {
		t.Error(err)
	}

	f.signer.keys = nil
	e, err = f.client(Options{}).Verify(ctx, "k1", VerifyOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := e.Portable(); !errors.As(err, new(*UnsignedError)) {
		t.Errorf("unsigned proof: err = %v", err)
	}
}

func TestReceiptWithProof(t *testing.T) {
	ctx := context.Background()
	f, c, k := signedFake(t, Options{})
	r, err := c.Put(ctx, "new", []byte("value"), PutOptions{Prove: true})
	if err != nil || c.Pin().Size != 21 {
		t.Fatal(err)
	}
	if e, err := CheckPortable(r.Proof, k.Verifier()); err != nil || e.Record.Seq != r.Seq || e.CheckValue([]byte("value")) != nil {
		t.Errorf("%+v, %v", e, err)
	}
	if r, err = c.Delete(ctx, "new", DeleteOptions{Prove: true}); err != nil || r.Proof == "" {
		t.Errorf("%+v, %v", r, err)
	}
	other := r.Proof
	f.tamper = func(_ string, doc map[string]any) { doc["proof"] = other }
	var unknown *OutcomeUnknownError
	if _, err := c.Put(ctx, "new", []byte("value"), PutOptions{Prove: true, IdempotencyKey: "again"}); !Refused(err) || !errors.As(err, &unknown) ||
		unknown.IdempotencyKey != "again" {
		t.Errorf("the proof of another entry: %v", err)
	}
	put := f.all[20]
	f.tamper = func(_ string, doc map[string]any) {
		doc["seq"], doc["time"], doc["leaf_hash"], doc["size"] = put.Seq, put.Time.Format(timeLayout), put.LeafHash.String(), put.Size
		f.addProof(doc, &put)
	}
	if _, err := c.Delete(ctx, "new", DeleteOptions{Prove: true}); !Refused(err) {
		t.Errorf("the proof of a put for a delete: %v", err)
	}
	f.tamper = func(_ string, doc map[string]any) { doc["principal"] = "mallory" }
	if _, err := c.Put(ctx, "new", nil, PutOptions{Prove: true}); !Refused(err) {
		t.Errorf("a receipt that is not the record's: %v", err)
	}
	f.tamper = nil
	f.signer.keys = nil
	c.opts.Sleep = func(context.Context, time.Duration) error { return nil }
	if _, err := c.Put(ctx, "new", nil, PutOptions{}); !errors.Is(err, ErrUnproven) || !strings.Contains(err.Error(), "nobody can sign") {
		t.Errorf("without a signer: %v", err)
	}
	if r, err := f.client(Options{}).Put(ctx, "new", nil, PutOptions{Prove: true}); err != nil || r.Proof != "" || r.Unproven == "" {
		t.Errorf("without a verifier key: %+v, %v", r, err)
	}
	c.opts.UnprovenWrites = true
	if r, err := c.Put(ctx, "new", nil, PutOptions{}); err != nil || r.Proof != "" || r.Unproven != "" {
		t.Errorf("%+v, %v", r, err)
	}
}
