package sign

import (
	"bytes"
	"crypto/ed25519"
	"crypto/fips140"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"
)

// keyFromSeed returns the key with a seed that is drawn from random, and the same key for Go.
func keyFromSeed(t testing.TB, random *rand.ChaCha8) (*Key, ed25519.PrivateKey) {
	seed := make([]byte, ed25519.SeedSize)
	_, _ = random.Read(seed)
	key, err := NewKey("ledger", bytes.NewReader(seed))
	if err != nil {
		t.Fatal(err)
	}
	return key, ed25519.NewKeyFromSeed(seed)
}

func TestSignaturesEqualThoseOfGo(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	for length := range 300 { // crosses two blocks of SHA-512
		key, private := keyFromSeed(t, random)
		if _, isFast := key.signer.(*fastSigner); isFast == fips140.Enabled() {
			t.Fatalf("the signer is a %T, and FIPS mode is %v", key.signer, fips140.Enabled())
		}
		message := make([]byte, length)
		_, _ = random.Read(message)
		got, err := key.signer.Sign(message)
		if want := ed25519.Sign(private, message); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("message %x: got %x, %v, want %x", message, got, err, want)
		}
	}
}

func TestSeedIsNeverPrinted(t *testing.T) {
	key, private := keyFromSeed(t, rand.NewChaCha8([32]byte{}))
	var printed strings.Builder
	// Package fmt does not call the methods of a copy of the key, or of an unexported field.
	for _, value := range []any{key, *key, struct{ key *Key }{key}, key.signer} {
		for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%d", "%x"} {
			fmt.Fprintf(&printed, verb, value)
		}
		slog.New(slog.NewTextHandler(&printed, nil)).Info("key", "key", value)
		slog.New(slog.NewJSONHandler(&printed, nil)).Info("key", "key", value)
	}
	for _, verb := range []string{"%d", "%x", "%s"} {
		part := strings.Trim(fmt.Sprintf(verb, private.Seed()[:8]), "[]")
		if strings.Contains(printed.String(), part) {
			t.Errorf("the seed is printed as %s", verb)
		}
	}
}

func BenchmarkSigner(b *testing.B) {
	key, private := keyFromSeed(b, rand.NewChaCha8([32]byte{}))
	message := make([]byte, 100)
	b.Run("go", func(b *testing.B) {
		for b.Loop() {
			ed25519.Sign(private, message)
		}
	})
	b.Run("voi", func(b *testing.B) {
		for b.Loop() {
			_, _ = key.signer.Sign(message)
		}
	})
}
