package subject

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// A secret is an AES-256 or HMAC key.
type secret [32]byte

func newSecret() (s secret) {
	rand.Read(s[:])
	return s
}

func (s *secret) block() cipher.Block { return must(aes.NewCipher(s[:])) }

// must is for functions that fail only for invalid lengths.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// A Key encrypts the values of one subject.
type Key struct {
	ID     erasure.KeyID
	losses uint32 // the number of losses that the ledger had recorded when the store had the key
	Name   string // of the subject
	secret secret
	liveAt atomic.Uint64 // an erasure revision at which the key was not erased, or 0
	isIdle atomic.Bool   // no request has used the key since the last call of Refresh
}

// String keeps the secret and the name out of logs.
func (k *Key) String() string { return keyObject(k.ID) }

// A Plaintext is a decrypted value, with what a verifier needs to compare it with its record.
type Plaintext struct {
	Value   []byte
	Subject string
	Salt    erasure.Salt
}

// Encrypt returns the stored content type and value for a put. contentType must be within
// erasure.MaxContentTypeBytes.
func (k *Key) Encrypt(entryKey []byte, contentType string, value []byte) (envelope string, ciphertext []byte) {
	e := erasure.Envelope{Key: k.ID, ContentType: contentType}
	rand.Read(e.Nonce[:])
	aead, salt := k.derive(&e)
	e.Commitment = erasure.Commit(&salt, k.Name, value)
	sealed, data := newBuffers(&e, entryKey, len(value))
	sealed = aead.Seal(sealed, zeroNonce[:], value, data)
	copy(e.Tag[:], sealed[len(value):])
	return e.Encode(), sealed[:len(value)]
}

// Decrypt reverses Encrypt, or returns ErrCorrupt. It does not modify ciphertext.
func (k *Key) Decrypt(entryKey []byte, e *erasure.Envelope, ciphertext []byte) (Plaintext, error) {
	aead, salt := k.derive(e)
	sealed, data := newBuffers(e, entryKey, len(ciphertext))
	value, err := aead.Open(sealed, zeroNonce[:], append(append(sealed, ciphertext...), e.Tag[:]...), data)
	// GCM alone can accept one ciphertext under two keys. The salt is derived from the key, so
	// checking the commitment also rules out a second key.
	if err != nil || !e.Matches(&salt, k.Name, value) {
		return Plaintext{}, fmt.Errorf("decrypt a value of subject %s: %w", k.ID.Subject, ErrCorrupt)
	}
	return Plaintext{value, k.Name, salt}, nil
}

// zeroNonce is the GCM nonce of every value, since each has its own key. It is never modified.
var zeroNonce [12]byte

// derive returns the cipher and the salt of one value.
func (k *Key) derive(e *erasure.Envelope) (cipher.AEAD, erasure.Salt) {
	b := must(hkdf.Expand(sha256.New, k.secret[:], "scribe-value-v1\n"+string(e.Nonce[:]), 64))
	return must(cipher.NewGCM((*secret)(b[:32]).block())), erasure.Salt(b[32:])
}

// newBuffers returns, in one allocation, an empty buffer for a value and its tag, and the associated
// data, which binds the value to its entry's key and content type.
func newBuffers(e *erasure.Envelope, entryKey []byte, valueBytes int) (sealed, associated []byte) {
	n := valueBytes + len(e.Tag)
	b := e.Key.Append(make([]byte, n, n+32+len(e.ContentType)+len(entryKey)))
	b = append(append(append(b, byte(len(e.ContentType))), e.ContentType...), entryKey...)
	return b[:0:n], b[n:]
}
