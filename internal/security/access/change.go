package access

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// Change is the ledger entry that creates, updates or revokes an access key. It was validated
// against the table revision in Basis, and is rejected if the table has changed since.
type Change struct {
	Prefix string
	Basis  uint64
	Key    []byte
	Value  []byte // nil deletes
	// Revoked has the entry keys of access keys that are deleted along with the record of their tenant.
	Revoked [][]byte
	// Role is that of the access key in Value, if any. It decides which feature level the change needs.
	Role Role
}

// Errors for changes that conflict with the table. Other errors describe an invalid access key.
var (
	ErrExists    = errors.New("an access key with this name already exists")
	ErrNoKey     = errors.New("no access key has this name")
	ErrLastAdmin = errors.New("this is the last admin key that does not expire: create another one first")
	ErrTooMany   = fmt.Errorf("the ledger has reached its limit of %d access keys or %d MiB including prefixes: revoke some first", MaxKeys, maxKeysBytes>>20)
	ErrNotAdmin  = errors.New("the first access key must have the admin role and must not expire, because it is needed to create other keys")
)

// ErrCannotRotate is wrapped with the reason why a new secret would be useless or unexpected.
var ErrCannotRotate = errors.New("cannot rotate the access key")

// ErrPrefixInUse means that the first access key would reserve a prefix under which clients have written.
var ErrPrefixInUse = errors.New("the reserved prefix is in use")

var errSecretInUse = errors.New("an access key already has this secret")

// Add returns the change that creates k. On an unprotected ledger, the change enables protection
// with prefix as the reserved prefix; otherwise prefix is ignored.
func (t *Table) Add(k Key, prefix string, now time.Time) (Change, error) {
	if err := k.Validate(); err != nil {
		return Change{}, err
	}
	if Redact(k.Name) != k.Name {
		return Change{}, fmt.Errorf("the name looks like a secret; choose another, because names are visible to other users")
	}

	switch {
	case k.HasExpired(now):
		return Change{}, fmt.Errorf("the access key would already have expired at %s", k.Expires.UTC().Format(time.RFC3339))
	case len(k.Secrets) == 0 && !k.Certificate:
		return Change{}, fmt.Errorf("the access key has neither a secret nor a certificate")
	case t == nil:
		// The first key protects the ledger. Unless it is a permanent admin with a secret, the
		// operator could be locked out.
		if k.Role != Admin || !k.Expires.IsZero() || len(k.Secrets) == 0 {
			return Change{}, ErrNotAdmin
		}
		if prefix == "" {
			prefix = DefaultPrefix
		}
		if len(prefix) > MaxPrefixBytes || !strings.HasSuffix(prefix, "/") {
			return Change{}, fmt.Errorf("the reserved prefix %.40q must end with / and have at most %d bytes", prefix, MaxPrefixBytes)
		}
		return newChange(prefix, 0, &k)
	case t.count-t.recordCount >= MaxKeys || t.totalBytes > maxKeysBytes:
		// The count excludes the tenants' records, which are in the same table but have their own
		// limit. The bytes are limited because every manifest contains the table.
		return Change{}, ErrTooMany
	}

	if r := t.record(k.Tenant); r != nil && r.IsClosed {
		return Change{}, fmt.Errorf("%w: %s is closed", ErrTenantConflict, k.Tenant)
	}
	if err := t.checkTenantPrefixes(&k); err != nil {
		return Change{}, err
	}

	// The name is the principal that entries record, so it must identify one access key.
	if name, ok := t.Named(k.Name); ok {
		if name != k.Name {
			return Change{}, fmt.Errorf("%w, written %s", ErrExists, name)
		}
		return Change{}, ErrExists
	}
	// A request presents only the secret, which must therefore identify one access key too.
	for _, s := range k.Secrets {
		if t.HasSecret(s.SHA256) {
			return Change{}, errSecretInUse
		}
	}
	return newChange(t.prefix, t.revision, &k)
}

// RecoveryKey returns the admin key that the owner of a data directory installs. The secret
// determines its name, so the ledger's history shows whether it was ever installed.
func RecoveryKey(secret Hash) Key {
	return Key{Name: fmt.Sprintf("recovered-%x", secret[:4]), Role: Admin, Secrets: []Secret{{SHA256: secret}}}
}

// Named looks up an access key name case-insensitively and returns its stored spelling. Names that
// differ only in case are easily confused, so at most one of them can exist.
func (t *Table) Named(name string) (string, bool) {
	if t == nil || strings.Contains(name, "/") { // that of a tenant's record
		return "", false
	}
	shard := t.values[shardOf(name)]
	if _, ok := shard[name]; ok {
		return name, true
	}
	for held := range shard {
		if strings.EqualFold(held, name) {
			return held, true
		}
	}
	return "", false
}

// Rotate returns the change that gives an access key a new secret. Its existing secrets expire no
// later than until. It returns ErrCannotRotate if the access key has expired or has no secret.
func (t *Table) Rotate(name string, fresh Hash, until, now time.Time) (Change, error) {
	return t.rotate(name, fresh, until, now, false)
}

// RotateWithExtracts is like Rotate, but also sets Key.Extracts if the access key has prefixes.
func (t *Table) RotateWithExtracts(name string, fresh Hash, until, now time.Time) (Change, error) {
	return t.rotate(name, fresh, until, now, true)
}

func (t *Table) rotate(name string, fresh Hash, until, now time.Time, hasExtracts bool) (Change, error) {
	h, err := t.findKey(name)
	if err != nil {
		return Change{}, err
	}

	switch {
	case h.key.HasExpired(now):
		return Change{}, fmt.Errorf("%w: it has expired, so a new secret would not work; revoke it, and create it again", ErrCannotRotate)
	case len(h.key.Secrets) == 0:
		// A secret would admit its holder without the certificate.
		return Change{}, fmt.Errorf("%w: it has only a certificate, and no secret to replace; renew the certificate instead", ErrCannotRotate)
	case t.HasSecret(fresh):
		return Change{}, errSecretInUse
	}

	k := h.key
	k.Extracts = k.Extracts || (hasExtracts && len(k.Prefixes) > 0)
	k.Secrets = []Secret{{SHA256: fresh}}
	for _, s := range h.key.Secrets {
		if s.Expires.IsZero() || until.Before(s.Expires) {
			s.Expires = until
		}
		if !hasExpired(s.Expires, now) && len(k.Secrets) < maxSecrets {
			k.Secrets = append(k.Secrets, s)
		}
	}
	return newChange(t.prefix, t.revision, &k)
}

// Revoke returns the change that deletes an access key.
func (t *Table) Revoke(name string) (Change, error) {
	name, ok := t.Named(name)
	if !ok {
		return Change{}, ErrNoKey
	}
	if h := t.parsed(name); h != nil && t.isLastAdmin(&h.key) {
		return Change{}, ErrLastAdmin
	}
	return Change{Prefix: t.prefix, Basis: t.revision, Key: entryKey(t.prefix, name)}, nil
}

// isLastAdmin reports whether k is the table's only permanent admin.
func (t *Table) isLastAdmin(k *Key) bool {
	if !k.isPermanentAdmin() {
		return false
	}
	for name, other := range t.keys.all {
		if name != k.Name && other.key.isPermanentAdmin() {
			return false
		}
	}
	return true
}

// isPermanentAdmin reports whether the access key can create other keys indefinitely.
func (k *Key) isPermanentAdmin() bool {
	return k.Role == Admin && k.Expires.IsZero() && k.HasLastingSecret()
}

// Key returns the access key with the given name, ignoring case, or nil. The caller must not modify
// it.
func (t *Table) Key(name string) *Key {
	h, err := t.findKey(name)
	if err != nil {
		return nil
	}
	return &h.key
}

func (t *Table) findKey(name string) (*parsedKey, error) {
	name, ok := t.Named(name)
	if !ok || t.parsed(name) == nil {
		return nil, ErrNoKey
	}
	return t.parsed(name), nil
}

func newChange(prefix string, revision uint64, k *Key) (Change, error) {
	value, err := k.encode()
	return Change{Prefix: prefix, Basis: revision, Key: entryKey(prefix, k.Name), Value: value, Role: k.Role}, err
}

func entryKey(prefix, name string) []byte { return []byte(prefix + KeysSubprefix + name) }
