package signer

import (
	"crypto/ecdh"
	"crypto/hpke"
	"fmt"

	"github.com/scribe-ledger/scribe/sign"
)

// The messages with which a member fetches a private key:
//
//	key request  30 · X25519 public key 32 · verifier key of the requested key, the rest
//	sealed key   31 · HPKE encapsulated key and ciphertext, the rest
//
// A key is sealed with HPKE (RFC 9180) in base mode, using DHKEM(X25519, HKDF-SHA256), HKDF-SHA256
// and AES-256-GCM.
const (
	KindKeyRequest byte = 30
	KindSealedKey  byte = 31
)

const (
	recipientKeyBytes = 32
	// maxKeyMessageBytes limits both messages.
	maxKeyMessageBytes = 4 << 10
)

// IsKeyKind reports whether kind is a key request or a sealed key.
func IsKeyKind(kind byte) bool { return kind == KindKeyRequest || kind == KindSealedKey }

// keyMessage is a key request or a sealed key.
type keyMessage struct {
	kind      byte
	recipient []byte // request only: the public key to seal to
	verifier  string // request only
	sealed    []byte // sealed key only
}

func (m *keyMessage) encode() []byte {
	b := append([]byte{m.kind}, m.recipient...)
	return append(append(b, m.verifier...), m.sealed...)
}

func parseKeyMessage(b []byte) (*keyMessage, error) {
	switch {
	case len(b) <= 1+recipientKeyBytes || len(b) > maxKeyMessageBytes || !IsKeyKind(b[0]):
		return nil, errMessage
	case b[0] == KindSealedKey:
		return &keyMessage{kind: b[0], sealed: b[1:]}, nil
	}
	return &keyMessage{kind: b[0], recipient: b[1 : 1+recipientKeyBytes], verifier: string(b[1+recipientKeyBytes:])}, nil
}

func newRecipientKey() (hpke.PrivateKey, error) { return hpke.DHKEM(ecdh.X25519()).GenerateKey() }

// sealingContext returns the HPKE info string, which binds a sealed key to its sender and receiver.
func sealingContext(cluster string, from, to uint64) []byte {
	return fmt.Appendf(nil, "scribe signing key, version 1\n%s\n%d\n%d\n", cluster, from, to)
}

// sealKey encrypts k to the public key in a key request.
func sealKey(k *sign.Key, recipient, context []byte) ([]byte, error) {
	public, err := hpke.DHKEM(ecdh.X25519()).NewPublicKey(recipient)
	if err != nil {
		return nil, err
	}
	return hpke.Seal(public, hpke.HKDFSHA256(), hpke.AES256GCM(), context, []byte(k.Secret()))
}

// openKey decrypts the output of sealKey.
func openKey(sealed []byte, recipient hpke.PrivateKey, context []byte) (*sign.Key, error) {
	text, err := hpke.Open(recipient, hpke.HKDFSHA256(), hpke.AES256GCM(), context, sealed)
	if err != nil {
		return nil, err
	}
	return sign.ParseKey(string(text))
}
