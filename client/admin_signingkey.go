package client

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/sign"
)

// A SigningRotation describes the replacement of the ledger's signing key.
type SigningRotation struct {
	// Overlap is how long the old signing key continues to sign alongside the new one. Zero retires
	// it immediately, which is appropriate if it has leaked.
	Overlap time.Duration
	// Lost declares that the old signing key no longer exists. It cannot sign the change, so
	// clients do not follow it automatically.
	Lost bool
	// Key is the verifier key of a new signing key in the node's signing.key_file. By default, the
	// node generates a signing key.
	Key string
}

// SigningKey describes the ledger's new signing key.
type SigningKey struct {
	Key             string    `json:"key"`              // C2SP verifier key
	Seq             uint64    `json:"seq"`              // the entry that records the change
	PreviousExpires time.Time `json:"previous_expires"` // when the previous signing keys stop signing
}

// RotateSigningKey replaces the ledger's signing key. The contacted node must hold the old key,
// unless that key is declared lost. Otherwise the error is an *Error with CodeSigningKeyConflict,
// which names a node that holds the key. One call rotates at most once. After an
// *OutcomeUnknownError, use FetchVerifiers to check whether the rotation happened.
func (c *Client) RotateSigningKey(ctx context.Context, r SigningRotation) (SigningKey, error) {
	var out SigningKey
	if r.Key != "" && !sign.IsVerifier(r.Key) { // Never send a private key.
		return out, errors.New("client: SigningRotation.Key must be a verifier key: origin+hash+base64")
	}
	now, err := c.FetchVerifiers(ctx)
	if err != nil {
		return out, err
	}
	err = c.changeJSON(ctx, http.MethodPost, "/v1/admin/signing/rotate", struct {
		Overlap  string `json:"overlap"`
		Lost     bool   `json:"lost"`
		Key      string `json:"key,omitempty"`
		Replaces string `json:"replaces"`
	}{r.Overlap.String(), r.Lost, r.Key, now[0]}, &out)
	return out, err
}
