package httpapi

import (
	"crypto/rand"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// defaultOverlap is how long the secrets before a rotation go on, when nothing else is asked for.
const defaultOverlap = 24 * time.Hour

// accessKeyJSON is a key as /v1/admin/keys shows it.
type accessKeyJSON struct {
	Name        string    `json:"name"`
	Role        string    `json:"role"`
	Prefixes    []string  `json:"prefixes"`
	Expires     time.Time `json:"expires,omitzero"`
	Certificate bool      `json:"certificate"`

	Key             string    `json:"key,omitempty"`             // the secret, shown this once
	PreviousExpires time.Time `json:"previous_expires,omitzero"` // of a rotation
}

func accessKeyOf(k *access.Key) accessKeyJSON {
	return accessKeyJSON{Name: k.Name, Role: string(k.Role), Prefixes: list(k.Prefixes), Expires: k.Expires, Certificate: k.Certificate}
}

// listKeys answers GET /v1/admin/keys, with those that another node has just made too.
func (h keysHandler) listKeys(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	keys, err := h.backend.Access()
	if err != nil {
		return err
	}
	out := make([]accessKeyJSON, 0, len(keys.Keys()))
	for _, k := range keys.Keys() {
		out = append(out, accessKeyOf(&k))
	}
	return c.resp.encodeJSON(http.StatusOK, struct {
		Keys []accessKeyJSON `json:"keys"`
	}{out})
}

// addKey answers POST /v1/admin/keys. The same request again is answered as the first one, if the client has drawn the secret: the
// answer to the first key of a ledger must not be the only way to open it.
func (h keysHandler) addKey(c *call) error {
	asked, err := readKeyRequest(c, true)
	if err != nil {
		return err
	}
	k := asked.key
	c.auth.subject = k.Name
	secret, hash, err := asked.secret()
	if err != nil {
		return err
	}
	err = h.changeKeys(c, func(keys *access.Table) (access.Change, error) {
		if !k.Certificate || keys == nil || asked.hash != nil { // a certificate is enough, but not for the first key
			k.Secrets = []access.Secret{{SHA256: hash}}
		} else {
			secret = ""
		}
		if held := keys.Key(k.Name); held != nil && sameKey(held, &k) {
			return access.Change{}, errHolds
		}
		return keys.Add(k, asked.reserved, c.auth.clusterTime())
	})
	if err != nil {
		return err
	}
	return sendKey(c, http.StatusCreated, &k, secret, time.Time{})
}

// rotateKey answers POST /v1/admin/keys/<name>/rotate.
func (h keysHandler) rotateKey(c *call) error {
	name, err := parseKeyName(c)
	if err != nil {
		return err
	}
	asked, err := readKeyRequest(c, false)
	if err != nil {
		return err
	}
	secret, hash, err := asked.secret()
	if err != nil {
		return err
	}
	until := c.auth.clusterTime().Add(asked.overlap).UTC().Truncate(time.Second)
	var k access.Key
	err = h.changeKeys(c, func(keys *access.Table) (access.Change, error) {
		held := keys.Key(name)
		if held == nil {
			return access.Change{}, access.ErrNoKey
		}
		k = *held
		if lasts(held, hash) {
			return access.Change{}, errHolds
		}
		return keys.Rotate(name, hash, until, c.auth.clusterTime())
	})
	if err != nil {
		return err
	}
	return sendKey(c, http.StatusOK, &k, secret, until)
}

// revokeKey answers DELETE /v1/admin/keys/<name>.
func (h keysHandler) revokeKey(c *call) error {
	name, err := parseKeyName(c)
	if err != nil {
		return err
	}
	err = h.changeKeys(c, func(keys *access.Table) (access.Change, error) {
		if held, ok := keys.Named(name); ok {
			name = held
		}
		return keys.Revoke(name)
	})
	if err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusOK, struct {
		Name string `json:"name"`
	}{name})
}

func sendKey(c *call, status int, k *access.Key, secret string, previous time.Time) error {
	answer := accessKeyOf(k)
	answer.Key, answer.PreviousExpires = secret, previous
	c.resp.head.add("Cache-Control", "no-store")
	return c.resp.encodeJSON(status, answer)
}

// keyName returns the name in the path.
func parseKeyName(c *call) (string, error) {
	name, ok := unescape(nil, c.req.rawKey)
	if !ok {
		return "", badRequest("the name has a bad percent-encoding")
	}
	c.auth.subject = string(name[:min(len(name), access.MaxNameBytes)])
	return string(name), nil
}

// errHolds ends a change that is there already, by an earlier attempt.
var errHolds = errors.New("the keys are as they were asked to be")

// changeKeys changes the ledger's keys, if by the newest of them whoever asks may do so.
func (h keysHandler) changeKeys(c *call, change func(*access.Table) (access.Change, error)) error {
	wait, cancel := c.req.waitContext()
	defer cancel()
	err := h.backend.ChangeKeys(wait, c.auth.principalName(), func(keys *access.Table) (access.Change, error) {
		if _, err := c.auth.authorize(keys); err != nil {
			return access.Change{}, err
		}
		made, err := change(keys)
		return made, keyProblem(err)
	})
	if errors.Is(err, errHolds) {
		return nil
	}
	return err
}

// keyProblem is the answer to a change that cannot be made.
func keyProblem(err error) error {
	switch {
	case err == nil, errors.Is(err, errHolds):
		return err
	case errors.Is(err, access.ErrNoKey):
		return &problem{status: http.StatusNotFound, code: codeKeyUnknown, detail: err.Error()}
	case errors.Is(err, access.ErrExists), errors.Is(err, access.ErrLastAdmin), errors.Is(err, access.ErrTooMany),
		errors.Is(err, access.ErrNotAdmin):
		return &problem{status: http.StatusConflict, code: codeKeyConflict, detail: err.Error()}
	}
	return badRequest(err.Error())
}

// sameKey says whether a key that is there is the one that is asked for, its secret included.
func sameKey(held, asked *access.Key) bool {
	return held.Name == asked.Name && held.Role == asked.Role && held.Certificate == asked.Certificate && held.Expires.Equal(asked.Expires) &&
		slices.Equal(held.Prefixes, asked.Prefixes) && len(asked.Secrets) > 0 && lasts(held, asked.Secrets[0].SHA256)
}

// lasts says whether a key has a secret that no rotation has ended.
func lasts(k *access.Key, secret access.Hash) bool {
	return slices.Contains(k.Secrets, access.Secret{SHA256: secret})
}

// secret returns the hash that is asked for or, when there is none, a new secret and its hash.
func (r *keyRequest) secret() (string, access.Hash, error) {
	if r.hash != nil {
		return "", *r.hash, nil
	}
	secret, err := access.NewSecret(rand.Reader)
	if err != nil {
		return "", access.Hash{}, err
	}
	hash, err := access.HashSecret(secret)
	return secret, hash, err
}
