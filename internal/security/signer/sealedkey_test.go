package signer

import (
	"bytes"
	"crypto/rand"
	"testing"

	"github.com/scribe-ledger/scribe/sign"
)

// TestSealedKey checks that only the addressed member can open a sealed key, and only unmodified.
func TestSealedKey(t *testing.T) {
	key, err := sign.NewKey("example.com/ledger", rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	recipient, _ := newRecipientKey()
	other, _ := newRecipientKey()
	context := sealingContext("cluster", 1, 2)
	sealed, err := sealKey(key, recipient.PublicKey().Bytes(), context)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := openKey(sealed, recipient, context); err != nil || got.Secret() != key.Secret() {
		t.Fatal(got, err)
	}
	if _, err := openKey(sealed, other, context); err == nil {
		t.Error("another recipient opened the key")
	}
	for _, wrong := range [][]byte{sealingContext("another", 1, 2), sealingContext("cluster", 3, 2), sealingContext("cluster", 1, 3)} {
		if _, err := openKey(sealed, recipient, wrong); err == nil {
			t.Errorf("opened with the context %q", wrong)
		}
	}
	for i := range sealed {
		flipped := bytes.Clone(sealed)
		flipped[i] ^= 1
		for _, b := range [][]byte{flipped, sealed[:i]} {
			if _, err := openKey(b, recipient, context); err == nil {
				t.Fatalf("opened although changed at byte %d", i)
			}
		}
	}
	if _, err := sealKey(key, make([]byte, recipientKeyBytes), context); err == nil {
		t.Error("sealed to a point of low order")
	}
}

func TestKeyMessages(t *testing.T) {
	for _, kind := range []byte{KindKeyRequest, KindSealedKey} {
		for size, isValid := range map[int]bool{1: false, 33: false, 34: true, maxKeyMessageBytes: true, maxKeyMessageBytes + 1: false} {
			b := bytes.Repeat([]byte{kind}, size)
			if m, err := parseKeyMessage(b); isValid != (err == nil) || isValid && !bytes.Equal(m.encode(), b) {
				t.Errorf("kind %d, %d bytes: %v", kind, size, err)
			}
		}
	}
}
