package httpapi

import (
	"crypto/rand"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/keyprefix"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/privacy"
)

// defaultOverlap is how long previous secrets stay valid after a rotation, by default.
const defaultOverlap = 24 * time.Hour

// accessKeyJSON is an access key in the responses of /v1/admin/keys.
type accessKeyJSON struct {
	Name        string    `json:"name"`
	Role        string    `json:"role"`
	Prefixes    []string  `json:"prefixes"`
	Expires     time.Time `json:"expires,omitzero"`
	Certificate bool      `json:"certificate"`

	NeighborProofs bool   `json:"neighbor_proofs,omitempty"`
	Tenant         string `json:"tenant,omitempty"`
	AppendOnly     bool   `json:"append_only,omitempty"`
	AllowAdds      bool   `json:"allow_adds,omitempty"`
	ManageSubjects bool   `json:"manage_subjects,omitempty"`
	OpenTenants    bool   `json:"open_tenants,omitempty"`
	NeedsRotation  bool   `json:"needs_rotation,omitempty"` // lists only
	AlsoSecret     bool   `json:"also_secret,omitempty"`    // lists only: a secret works besides the certificate

	Key             string    `json:"key,omitempty"`             // the secret, which is returned only once
	PreviousExpires time.Time `json:"previous_expires,omitzero"` // rotation only
}

func accessKeyOf(k *access.Key) accessKeyJSON {
	return accessKeyJSON{Name: k.Name, Role: string(k.Role), Prefixes: emptyIfNil(k.Prefixes),
		Expires: k.Expires, Certificate: k.Certificate, NeighborProofs: k.NeighborProofs,
		Tenant: k.Tenant, AppendOnly: k.AppendOnly, AllowAdds: k.AllowAdds, ManageSubjects: k.ManageSubjects,
		OpenTenants: k.OpenTenants}
}

// listKeys serves GET /v1/admin/keys. The list includes access keys that were just created on
// another node.
func (h keysHandler) listKeys(c *call) error {
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	keys, err := h.backend.Keys.Access()
	if err != nil {
		return err
	}
	now := c.auth.clusterTime()
	out := make([]accessKeyJSON, 0, len(keys.Keys()))
	for _, k := range keys.Keys() {
		if !c.auth.canManageKey(keys, &k) {
			continue
		}
		listed := accessKeyOf(&k)
		listed.NeedsRotation = len(k.Prefixes) > 0 && !k.Extracts && !k.NeighborProofs && !k.HasExpired(now)
		listed.AlsoSecret = k.Certificate && len(k.Secrets) > 0
		out = append(out, listed)
	}
	return c.resp.encodeJSON(http.StatusOK, struct {
		Keys []accessKeyJSON `json:"keys"`
	}{out})
}

// addKey serves POST /v1/admin/keys. If the client generated the secret, the request is idempotent.
// A client that loses the response for a ledger's first access key is therefore not locked out.
func (h keysHandler) addKey(c *call) error {
	req, err := readKeyRequest(c, true)
	if err != nil {
		return err
	}
	k := req.key
	k.SetTenantDefaults()
	c.auth.subject = k.Name
	k.Extracts = len(k.Prefixes) > 0
	if err := c.checkLevel(k.Role.Level(), "the role "+string(k.Role)); err != nil {
		return err
	}
	secret, hash, err := req.resolveSecret()
	if err != nil {
		return err
	}
	err = h.changeKeys(c, func(keys *access.Table) (access.Change, error) {
		if !k.Certificate || keys == nil || req.hash != nil { // the first access key always needs a secret
			k.Secrets = []access.Secret{{SHA256: hash}}
		} else {
			secret = ""
		}
		if t := keys.Tenant(k.Tenant); t != nil && t.CreatedBy != "" && len(req.key.Prefixes) == 0 {
			k.Prefixes = t.Prefixes
		}
		if err := checkProvisionedKey(c, keys, &k); err != nil {
			return access.Change{}, err
		}
		if held := keys.Key(k.Name); held != nil && isSameKey(held, &k) {
			return access.Change{}, errAlreadyApplied
		}

		// An invalid access key is rejected first, so that a confirmation is not asked in vain.
		change, err := keys.Add(k, req.reserved, c.auth.clusterTime())
		if err != nil {
			return change, err
		}
		if err := h.checkNewPrefixes(keys, k.Tenant, k.Prefixes, req.partialPrefix); err != nil {
			return change, err
		}
		if req.mayExtendTenant {
			return change, nil
		}
		return change, checkTenantGainsNothing(keys, &k)
	})
	if err != nil {
		return err
	}
	return sendKey(c, http.StatusCreated, &k, secret, time.Time{})
}

// rotateKey serves POST /v1/admin/keys/<name>/rotate.
func (h keysHandler) rotateKey(c *call) error {
	name, err := parseKeyName(c)
	if err != nil {
		return err
	}
	req, err := readKeyRequest(c, false)
	if err != nil {
		return err
	}
	secret, hash, err := req.resolveSecret()
	if err != nil {
		return err
	}
	until := c.auth.clusterTime().Add(req.overlap).UTC().Truncate(time.Second)
	var k access.Key
	err = h.changeKeys(c, func(keys *access.Table) (access.Change, error) {
		held := keys.Key(name)
		if held == nil || !c.auth.canManageKey(keys, held) {
			return access.Change{}, access.ErrNoKey
		}
		k = *held
		if hasCurrentSecret(held, hash) {
			return access.Change{}, errAlreadyApplied
		}
		return keys.RotateWithExtracts(name, hash, until, c.auth.clusterTime())
	})
	if err != nil {
		return err
	}
	return sendKey(c, http.StatusOK, &k, secret, until)
}

// revokeKey serves DELETE /v1/admin/keys/<name>.
func (h keysHandler) revokeKey(c *call) error {
	name, err := parseKeyName(c)
	if err != nil {
		return err
	}
	err = h.changeKeys(c, func(keys *access.Table) (access.Change, error) {
		if held, ok := keys.Named(name); ok {
			name = held
		}
		if !c.auth.canManageKey(keys, keys.Key(name)) {
			return access.Change{}, access.ErrNoKey
		}
		return keys.RevokeAndRecord(name)
	})
	if err != nil {
		return err
	}
	return c.resp.encodeJSON(http.StatusOK, struct {
		Name string `json:"name"`
	}{name})
}

func sendKey(c *call, status int, k *access.Key, secret string, previous time.Time) error {
	response := accessKeyOf(k)
	response.Key, response.PreviousExpires = secret, previous
	c.resp.head.add("Cache-Control", "no-store")
	return c.resp.encodeJSON(status, response)
}

// parseKeyName returns the name of an access key or a tenant from the path, and records it for the audit log.
func parseKeyName(c *call) (string, error) {
	name, ok := appendUnescaped(nil, c.req.rawKey)
	if !ok {
		return "", badRequest("the name has invalid percent-encoding")
	}
	c.auth.subject = string(name[:min(len(name), access.MaxNameBytes)])
	return string(name), nil
}

// errAlreadyApplied ends a change that an earlier attempt has already made.
var errAlreadyApplied = privacy.ErrAlreadyApplied

// changeKeys changes the access keys, provided that the latest key table authorizes the caller to
// do so.
func (h keysHandler) changeKeys(c *call, change func(*access.Table) (access.Change, error)) error {
	wait, cancel := c.req.waitContext()
	defer cancel()
	err := h.backend.Member.Keys.ChangeKeys(wait, c.auth.principalName(), func(keys *access.Table) (access.Change, error) {
		if _, err := c.auth.authorize(keys); err != nil {
			return access.Change{}, err
		}
		c.lease.release() // the change may end the caller's own access, and its result holds a secret
		made, err := change(keys)
		return made, keyProblem(err)
	})
	switch {
	case errors.Is(err, errAlreadyApplied):
		return nil
	case errors.Is(err, access.ErrPrefixInUse):
		return &problem{status: http.StatusConflict, code: codeKeyConflict, detail: err.Error()}
	}
	return err
}

// keyProblem converts an error from an access key change to a problem.
func keyProblem(err error) error {
	switch {
	case err == nil, errors.Is(err, errAlreadyApplied), errors.As(err, new(*problem)), errors.As(err, new(*keyprefix.Error)):
		return err
	case errors.Is(err, access.ErrNoTenant):
		return &problem{status: http.StatusNotFound, code: codeTenantUnknown, detail: err.Error()}
	case errors.Is(err, access.ErrTenantConflict):
		return &problem{status: http.StatusConflict, code: codeTenantConflict, detail: err.Error()}
	case errors.Is(err, access.ErrNoKey):
		return &problem{status: http.StatusNotFound, code: codeKeyUnknown, detail: err.Error()}
	case errors.Is(err, access.ErrExists), errors.Is(err, access.ErrLastAdmin), errors.Is(err, access.ErrTooMany),
		errors.Is(err, access.ErrNotAdmin), errors.Is(err, access.ErrCannotRotate):
		return &problem{status: http.StatusConflict, code: codeKeyConflict, detail: err.Error()}
	}
	return badRequest(err.Error())
}

// isSameKey reports whether an existing access key matches the requested one, including its secret.
func isSameKey(existing, requested *access.Key) bool {
	return existing.Name == requested.Name && existing.Role == requested.Role &&
		existing.NeighborProofs == requested.NeighborProofs && existing.Tenant == requested.Tenant &&
		existing.AppendOnly == requested.AppendOnly && existing.AllowAdds == requested.AllowAdds &&
		existing.ManageSubjects == requested.ManageSubjects && existing.OpenTenants == requested.OpenTenants &&
		existing.Certificate == requested.Certificate && existing.Expires.Equal(requested.Expires) &&
		slices.Equal(existing.Prefixes, requested.Prefixes) && len(requested.Secrets) > 0 &&
		hasCurrentSecret(existing, requested.Secrets[0].SHA256)
}

// hasCurrentSecret reports whether the secret belongs to k and has not been given an expiry by a
// rotation.
func hasCurrentSecret(k *access.Key, secret access.Hash) bool {
	return slices.Contains(k.Secrets, access.Secret{SHA256: secret})
}

// resolveSecret returns the hash that the client supplied or, if there is none, a new secret and
// its hash.
func (r *keyRequest) resolveSecret() (string, access.Hash, error) {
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
