package access

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// Change is the entry that the ledger has to write for a change of its keys. It is refused unless the table is still the one
// with this Basis: the change was judged by it.
type Change struct {
	Prefix string
	Basis  uint64
	Key    []byte
	Value  []byte // nil deletes
}

// Why a change cannot be made. Others are about the key that was asked for, and name what is wrong with it.
var (
	ErrExists    = errors.New("there is a key of this name already")
	ErrNoKey     = errors.New("there is no key of this name")
	ErrLastAdmin = errors.New("this is the last admin key that does not expire: make another one first")
	ErrTooMany   = fmt.Errorf("the ledger has as many keys as there can be, %d or %d MiB with their prefixes: revoke some first", MaxKeys, maxKeysBytes>>20)
	ErrNotAdmin  = errors.New("the first key of a ledger has the role admin and does not expire: it makes all others")
)

var errSecretTaken = errors.New("a key has this secret already")

// Add makes a key. In an open ledger it begins the protection, with prefix as the reserved one; later prefix does not count.
func (t *Table) Add(k Key, prefix string, now time.Time) (Change, error) {
	if err := k.Validate(); err != nil {
		return Change{}, err
	}
	if Redact(k.Name) != k.Name {
		return Change{}, fmt.Errorf("the name looks like a secret; names are shown to others")
	}
	switch {
	case k.Ended(now):
		return Change{}, fmt.Errorf("the key would have ended at %s already", k.Expires.UTC().Format(time.RFC3339))
	case len(k.Secrets) == 0 && !k.Certificate:
		return Change{}, fmt.Errorf("the key has neither a secret nor a certificate")
	case t == nil:
		if k.Role != Admin || !k.Expires.IsZero() || len(k.Secrets) == 0 {
			return Change{}, ErrNotAdmin
		}
		if prefix == "" {
			prefix = DefaultPrefix
		}
		if len(prefix) > MaxPrefixBytes || !strings.HasSuffix(prefix, "/") {
			return Change{}, fmt.Errorf("the reserved prefix %.40q ends with / and has at most %d bytes", prefix, MaxPrefixBytes)
		}
		return change(prefix, 0, &k)
	case len(t.values) >= MaxKeys || t.bytes() > maxKeysBytes:
		return Change{}, ErrTooMany
	}
	if name, ok := t.Named(k.Name); ok {
		if name != k.Name {
			return Change{}, fmt.Errorf("%w, written %s", ErrExists, name)
		}
		return Change{}, ErrExists
	}
	for _, s := range k.Secrets {
		if t.secrets[s.SHA256] != nil {
			return Change{}, errSecretTaken
		}
	}
	return change(t.prefix, t.basis, &k)
}

// Named returns the name of a key as it was given, for one in any letter case: people take two that differ in nothing else for one, so
// there is at most one of them.
func (t *Table) Named(name string) (string, bool) {
	if t == nil {
		return "", false
	}
	if _, ok := t.values[name]; ok {
		return name, true
	}
	for held := range t.values {
		if strings.EqualFold(held, name) {
			return held, true
		}
	}
	return "", false
}

// Rotate gives a key a new secret. Those that it has go on until the given time.
func (t *Table) Rotate(name string, fresh Hash, until, now time.Time) (Change, error) {
	h, err := t.find(name)
	if err != nil {
		return Change{}, err
	}
	if t.secrets[fresh] != nil {
		return Change{}, errSecretTaken
	}
	k := h.key
	k.Secrets = []Secret{{SHA256: fresh}}
	for _, s := range h.key.Secrets {
		if s.Expires.IsZero() || until.Before(s.Expires) {
			s.Expires = until
		}
		if !ended(s.Expires, now) && len(k.Secrets) < maxSecrets {
			k.Secrets = append(k.Secrets, s)
		}
	}
	return change(t.prefix, t.basis, &k)
}

// Revoke ends a key.
func (t *Table) Revoke(name string) (Change, error) {
	name, ok := t.Named(name)
	if !ok {
		return Change{}, ErrNoKey
	}
	if h := t.keys[name]; h != nil && h.lasting() {
		others := 0
		for _, o := range t.keys {
			if o.lasting() {
				others++
			}
		}
		if others == 1 {
			return Change{}, ErrLastAdmin
		}
	}
	return Change{Prefix: t.prefix, Basis: t.basis, Key: entryKey(t.prefix, name)}, nil
}

// lasting says whether the key can make others for good.
func (h *holder) lasting() bool {
	return h.key.Role == Admin && h.key.Expires.IsZero() && len(h.key.Secrets) > 0
}

// Key returns a key by its name, in any letter case; nil when there is none. It must not be changed.
func (t *Table) Key(name string) *Key {
	h, err := t.find(name)
	if err != nil {
		return nil
	}
	return &h.key
}

func (t *Table) find(name string) (*holder, error) {
	name, ok := t.Named(name)
	if !ok || t.keys[name] == nil {
		return nil, ErrNoKey
	}
	return t.keys[name], nil
}

func change(prefix string, basis uint64, k *Key) (Change, error) {
	value, err := k.encode()
	return Change{Prefix: prefix, Basis: basis, Key: entryKey(prefix, k.Name), Value: value}, err
}

func entryKey(prefix, name string) []byte { return []byte(prefix + keysBelow + name) }
