package sign_test

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"

	"golang.org/x/mod/sumdb/note"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

const origin = "example.com/ledger"

func newKey(t testing.TB, origin string, seed byte) *sign.Key {
	t.Helper()
	k, err := sign.NewKey(origin, rand.NewChaCha8([32]byte{seed}))
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func rootOf(size uint64) merkle.Hash { return merkle.LeafHash(fmt.Append(nil, size)) }

func signedNote(t testing.TB, size uint64, keys ...*sign.Key) string {
	t.Helper()
	text, err := sign.Checkpoint(&tlog.Checkpoint{Origin: keys[0].Origin(), Size: size, Root: rootOf(size)}, keys...)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// Half of all encoded keys contain a +, which is also the field separator.
func TestEveryKeyIsRead(t *testing.T) {
	for seed := range byte(40) {
		k := newKey(t, origin, seed)
		if again, err := sign.ParseKey(k.Secret()); err != nil || again.Verifier() != k.Verifier() {
			t.Errorf("key %d: %v", seed, err)
		}
	}
}

// The base64 decoder skips line breaks, so only the limit rejects this key.
func TestOverlongKeyIsRejected(t *testing.T) {
	secret := newKey(t, origin, 1).Secret()
	padded := secret[:len(secret)-4] + strings.Repeat("\n", 400) + secret[len(secret)-4:]
	if _, err := sign.ParseKey(padded); !errors.Is(err, sign.ErrKey) {
		t.Errorf("got %v", err)
	}
}

// Keys and notes follow C2SP, as implemented by golang.org/x/mod.
func TestKeyIsANoteKey(t *testing.T) {
	k := newKey(t, origin, 1)
	v, err := note.NewVerifier(k.Verifier())
	if err != nil || v.Name() != origin {
		t.Fatal(v, err)
	}
	n, err := note.Open([]byte(signedNote(t, 7, k)), note.VerifierList(v))
	if err != nil || len(n.Sigs) != 1 {
		t.Fatal(n, err)
	}
	again, err := sign.ParseKey("\n" + k.Secret() + "\r\n")
	if err != nil || again.Verifier() != k.Verifier() {
		t.Fatal(again, err)
	}
}

// Formatting or logging a key never reveals the private part.
func TestKeyKeepsItsSecret(t *testing.T) {
	k := newKey(t, origin, 1)
	secret := k.Secret()[strings.LastIndexByte(k.Secret(), '+')+1:]
	var log strings.Builder
	slog.New(slog.NewTextHandler(&log, nil)).Info("key", "key", k)
	_, err := sign.ParseKey(k.Secret() + "A")
	texts := []string{log.String(), fmt.Sprint(err)}
	// Package fmt does not call the methods of a copy of the key, or of an unexported field.
	for _, value := range []any{k, *k, struct{ key *sign.Key }{k}} {
		for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%d"} {
			texts = append(texts, fmt.Sprintf(verb, value))
		}
	}
	for _, text := range texts {
		if strings.Contains(text, secret) {
			t.Errorf("%q has the secret", text)
		}
	}
	if !strings.Contains(log.String(), k.Verifier()) {
		t.Errorf("the log has %q", log.String())
	}
}

func TestOrigins(t *testing.T) {
	for _, bad := range []string{"", "a b", "a+b", " a", "a\n", "a\x01", "a\u00a0b", "\xff", strings.Repeat("a", sign.MaxOriginBytes+1)} {
		if err := sign.CheckOrigin(bad); err == nil {
			t.Errorf("%q was accepted", bad)
		}
		if _, err := sign.NewKey(bad, rand.NewChaCha8([32]byte{})); err == nil {
			t.Errorf("there is a key for %q", bad)
		}
	}
	if err := sign.CheckOrigin(strings.Repeat("ä", 100)); err != nil {
		t.Error(err)
	}
}

func TestOpen(t *testing.T) {
	k, other, foreign := newKey(t, origin, 1), newKey(t, origin, 2), newKey(t, "example.com/other", 3)
	text := signedNote(t, 7, k)
	if c, err := sign.Open(text, other.Verifier(), k.Verifier()+"\n"); err != nil || c.Size != 7 || c.Root != rootOf(7) {
		t.Fatal(c, err)
	}
	unsigned, _, _ := strings.Cut(text, "\n\n")
	for name, c := range map[string]struct {
		text, verifier string
		want           error
	}{
		"another key":              {text, other.Verifier(), sign.ErrUnsigned},
		"a key of another ledger":  {text, foreign.Verifier(), sign.ErrUnsigned},
		"no signature":             {unsigned + "\n", k.Verifier(), sign.ErrUnsigned},
		"another size":             {strings.Replace(text, "\n7\n", "\n8\n", 1), k.Verifier(), sign.ErrUnsigned},
		"no key":                   {text, "example.com/ledger", sign.ErrKey},
		"no checkpoint":            {"hello", k.Verifier(), tlog.ErrMalformed},
		"an origin that is forged": {strings.Replace(text, origin+"\n", "example.com/other\n", 1), foreign.Verifier(), sign.ErrUnsigned},
	} {
		if _, err := sign.Open(c.text, c.verifier); !errors.Is(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := sign.Checkpoint(&tlog.Checkpoint{Origin: origin}, foreign); err == nil {
		t.Error("a key signs for another origin")
	}
	if text, err := sign.Checkpoint(&tlog.Checkpoint{Origin: origin}); err == nil {
		t.Errorf("signed without a key: %q", text)
	}
}

// The last base64 digit of a signature has two unused bits.
func TestPaddingOfASignature(t *testing.T) {
	k := newKey(t, origin, 1)
	text := []byte(signedNote(t, 10, k))
	text[len(text)-len("A=\n")]++
	if _, err := sign.Open(string(text), k.Verifier()); !errors.Is(err, sign.ErrUnsigned) {
		t.Errorf("%v:\n%s", err, text)
	}
}
