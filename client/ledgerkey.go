package client

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/sign"
)

// SigningRotation says how the key that signs the ledger's checkpoints gives way to a new one.
type SigningRotation struct {
	// Overlap is how long the old key signs beside the new one. 0 ends it at once, as befits one that has leaked.
	Overlap time.Duration
	// Lost says that nobody has the old key any more. It cannot vouch for the new one, so no client follows by itself.
	Lost bool
	// Key is the public part of a new key that the node has in signing.key_file. Default: the node makes one.
	Key string
}

// SigningKey is the ledger's new key.
type SigningKey struct {
	Key             string    `json:"key"`              // C2SP verifier key
	Seq             uint64    `json:"seq"`              // of the entry that states the change
	PreviousExpires time.Time `json:"previous_expires"` // when the keys before cease to sign
}

// RotateSigningKey gives the ledger a new key to sign checkpoints with. Unless the old one is lost, the node that is asked must have it:
// an *Error with CodeSigningKeyConflict names one that has. One call changes the key once at most. After an *OutcomeUnknownError,
// FetchVerifiers tells whether it has.
func (c *Client) RotateSigningKey(ctx context.Context, r SigningRotation) (SigningKey, error) {
	var out SigningKey
	if r.Key != "" && !sign.IsVerifier(r.Key) { // a private key is not sent
		return out, errors.New("client: the new key is named by its public part, origin+hash+base64")
	}
	now, err := c.FetchVerifiers(ctx)
	if err != nil {
		return out, err
	}
	err = c.changeKeys(ctx, http.MethodPost, "/v1/admin/signing/rotate", struct {
		Overlap  string `json:"overlap"`
		Lost     bool   `json:"lost"`
		Key      string `json:"key,omitempty"`
		Replaces string `json:"replaces"`
	}{r.Overlap.String(), r.Lost, r.Key, now[0]}, &out)
	return out, err
}
