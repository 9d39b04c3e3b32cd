package client

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// AccessKey is what the ledger tells of one of its keys. A key opens the ledger; the keys that Get and Put take are others.
type AccessKey struct {
	Name string `json:"name"`
	Role string `json:"role"` // reader, writer, auditor, operator or admin
	// Prefixes bound what it is for; empty for the whole ledger.
	Prefixes []string  `json:"prefixes,omitempty"`
	Expires  time.Time `json:"expires,omitzero"`
	// Certificate says that a client certificate with this common name stands for the key.
	Certificate bool `json:"certificate,omitempty"`
}

// NewAccessKey is a key that is to be made.
type NewAccessKey struct {
	AccessKey
	// Secret is what will open the ledger as Options.Key: one from DrawSecret. Only its hash is sent, so keep it before you ask.
	// It is left out for a key that a certificate alone stands for.
	Secret string
	// ReservedPrefix is for the first key of a ledger: below it only the ledger itself will write. Default: scribe/audit/.
	ReservedPrefix string
}

// RotatedKey is a key with a new secret.
type RotatedKey struct {
	AccessKey
	PreviousExpires time.Time `json:"previous_expires,omitzero"` // when those before it end
}

// DrawSecret makes up what opens a key.
func DrawSecret() string {
	secret, err := access.NewSecret(rand.Reader)
	if err != nil {
		panic(err) // never fails (crypto/rand)
	}
	return secret
}

const keysPath = "/v1/admin/keys"

// Keys lists the keys of the ledger. There are none while it is open to everyone.
func (c *Client) Keys(ctx context.Context) ([]AccessKey, error) {
	var out struct {
		Keys []AccessKey `json:"keys"`
	}
	err := c.json(ctx, &call{method: http.MethodGet, target: keysPath}, &out)
	return out.Keys, err
}

// AddKey makes a key. The first one, with the role admin, protects the ledger for good: from then on every request takes a key.
//
// An *OutcomeUnknownError says that the key may be there. Asking again with the same key and secret is safe.
func (c *Client) AddKey(ctx context.Context, k NewAccessKey) (AccessKey, error) {
	hash, err := hashOf(k.Secret)
	if err != nil {
		return AccessKey{}, err
	}
	var out AccessKey
	err = c.changeKeys(ctx, http.MethodPost, keysPath, struct {
		AccessKey
		Hash   *access.Hash `json:"secret_sha256,omitempty"`
		Prefix string       `json:"reserved_prefix,omitempty"`
	}{k.AccessKey, hash, k.ReservedPrefix}, &out)
	return out, err
}

// RotateKey gives a key a new secret, one from DrawSecret. Those that it has go on for the overlap. It can be repeated as AddKey can.
func (c *Client) RotateKey(ctx context.Context, name, secret string, overlap time.Duration) (RotatedKey, error) {
	var out RotatedKey
	hash, err := hashOf(secret)
	if err != nil {
		return out, err
	}
	err = c.changeKeys(ctx, http.MethodPost, keyPath(keysPath+"/", name)+"/rotate", struct {
		Hash    *access.Hash `json:"secret_sha256,omitempty"`
		Overlap string       `json:"overlap"`
	}{hash, overlap.String()}, &out)
	return out, err
}

// RevokeKey ends a key at once, on every node that hears the leader.
func (c *Client) RevokeKey(ctx context.Context, name string) error {
	err := c.changeKeys(ctx, http.MethodDelete, keyPath(keysPath+"/", name), nil, new(struct{}))
	if errors.As(err, new(*OutcomeUnknownError)) && IsCode(err, CodeAccessKeyNotFound) {
		return nil // an attempt before the last has ended it
	}
	return err
}

// hashOf is what the ledger keeps of a secret.
func hashOf(secret string) (*access.Hash, error) {
	if secret == "" {
		return nil, nil
	}
	hash, err := access.HashSecret(secret)
	if err != nil {
		return nil, errors.New("client: the secret of a key is one from DrawSecret")
	}
	return &hash, nil
}

func (c *Client) changeKeys(ctx context.Context, method, target string, of, out any) error {
	r := &call{method: method, target: target, change: true}
	if of != nil {
		body, err := json.Marshal(of)
		if err != nil {
			return err
		}
		r.body, r.header = body, map[string]string{"Content-Type": "application/json"}
	}
	return c.json(ctx, r, out)
}
