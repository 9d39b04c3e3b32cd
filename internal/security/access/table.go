package access

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"
)

// DefaultPrefix is where the ledger's own entries stand when nothing else is chosen: keys and the audit trail.
const DefaultPrefix = "scribe/audit/"

// keysBelow is where the entries of keys stand below the reserved prefix.
const keysBelow = "keys/"

// Table is the keys of a ledger as of one of its entries.
type Table struct {
	prefix string
	basis  uint64
	values map[string][]byte // of the newest entry of each key, by name

	// What follows from values.
	keys    map[string]*holder
	secrets map[Hash]*holder
}

// holder is a key that parses, with who shows it.
type holder struct {
	key Key
	who *Principal
}

// Why a secret opens nothing.
var (
	ErrUnknown = errors.New("no such key")
	ErrExpired = errors.New("the key has expired")
)

// Protected says whether requests need a key.
func (t *Table) Protected() bool { return t != nil }

// Prefix is the reserved one: only the ledger itself writes below it. It is empty in an open ledger.
func (t *Table) Prefix() string {
	if t == nil {
		return ""
	}
	return t.prefix
}

// Reserved says whether a key is one that only the ledger itself writes.
func (t *Table) Reserved(key []byte) bool {
	return t != nil && len(key) >= len(t.prefix) && string(key[:len(t.prefix)]) == t.prefix
}

// Basis tells the table from those before it. It is 0 in an open ledger.
func (t *Table) Basis() uint64 {
	if t == nil {
		return 0
	}
	return t.basis
}

// Authenticate finds who shows a secret. Errors: ErrSecret, ErrUnknown, ErrExpired.
func (t *Table) Authenticate(secret string, now time.Time) (*Principal, error) {
	hash, err := HashSecret(secret)
	if err != nil {
		return nil, err
	}
	// The hash of what a client sends tells it nothing about the hashes of others, so looking it up need not take constant time.
	h := t.secrets[hash]
	if h == nil {
		return nil, ErrUnknown
	}
	for _, s := range h.key.Secrets {
		if s.SHA256 == hash && !ended(s.Expires, now) && !h.key.Ended(now) {
			return h.who, nil
		}
	}
	return nil, ErrExpired
}

// Certified finds who shows a verified client certificate with a common name. Errors: ErrUnknown, ErrExpired.
func (t *Table) Certified(name string, now time.Time) (*Principal, error) {
	h := t.keys[name]
	switch {
	case h == nil || !h.key.Certificate:
		return nil, ErrUnknown
	case h.key.Ended(now):
		return nil, ErrExpired
	}
	return h.who, nil
}

// Keys returns all keys by name, with the hashes of their secrets. They must not be changed.
func (t *Table) Keys() []Key {
	if t == nil {
		return nil
	}
	out := make([]Key, 0, len(t.keys))
	for _, name := range slices.Sorted(maps.Keys(t.keys)) {
		out = append(out, t.keys[name].key)
	}
	return out
}

// bytes is what the entries of all keys take.
func (t *Table) bytes() (sum int) {
	for _, v := range t.values {
		sum += len(v)
	}
	return sum
}

// Concerns says whether an entry of the ledger's own makes, changes or ends a key.
func Concerns(prefix string, key []byte) bool {
	_, ok := nameOf(prefix, key)
	return ok
}

func nameOf(prefix string, key []byte) (string, bool) {
	return strings.CutPrefix(string(key), prefix+keysBelow)
}

// With returns the table after an entry of the ledger's own, the one at seq: a put of value, or a delete, when value is nil. The
// first such entry gives the prefix. All members do this with the same entries; what value says does not matter to it.
func (t *Table) With(prefix string, seq uint64, key, value []byte) *Table {
	name, ok := nameOf(prefix, key)
	if !ok {
		return t
	}
	next := &Table{prefix: prefix, basis: seq + 1}
	if t == nil {
		next.values, next.keys, next.secrets = map[string][]byte{}, map[string]*holder{}, map[Hash]*holder{}
	} else {
		next.values, next.keys, next.secrets = maps.Clone(t.values), maps.Clone(t.keys), maps.Clone(t.secrets)
	}
	next.set(name, value)
	return next
}

// set puts the value of a key's newest entry into a table that nobody else has yet; nil for a key that ended.
func (t *Table) set(name string, value []byte) {
	if before := t.keys[name]; before != nil {
		for _, s := range before.key.Secrets {
			delete(t.secrets, s.SHA256)
		}
		delete(t.keys, name)
	}
	if value == nil {
		delete(t.values, name)
		return
	}
	t.values[name] = slices.Clone(value)
	k, ok := parseKey(value)
	if !ok || k.Name != name {
		return
	}
	h := &holder{*k, k.principal()}
	t.keys[name] = h
	for _, s := range k.Secrets {
		t.secrets[s.SHA256] = h
	}
}
