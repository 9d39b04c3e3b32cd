package access

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"time"
)

// DefaultPrefix is the default prefix of the ledger's own entries: access keys and the audit trail.
const DefaultPrefix = "scribe/audit/"

// KeysSubprefix follows the reserved prefix in the entries of access keys.
const KeysSubprefix = "keys/"

// Table is the set of a ledger's access keys as of one entry.
type Table struct {
	prefix   string
	revision uint64
	values   shardedMap[string, []byte] // latest entry value of each access key and tenant, by name

	// Indexes derived from values.
	keys    shardedMap[string, *parsedKey]
	secrets shardedMap[Hash, *parsedKey] // sharded by the first byte
	tenants prefixIndex
	records shardedMap[string, *Tenant] // by the tenant's name
	holders shardedMap[string, []*Key]  // of each tenant: its access keys, and a Key for its record

	count, totalBytes   int // of values
	recordCount, closed int // of records
}

// parsedKey is a valid access key and its principal.
type parsedKey struct {
	key Key
	who *Principal
}

// Authentication errors.
var (
	ErrUnknown = errors.New("no such key")
	ErrExpired = errors.New("the key has expired")
)

// Protected reports whether requests require an access key.
func (t *Table) Protected() bool { return t != nil }

// Prefix returns the reserved prefix, under which only the ledger itself writes. It is empty for an
// unprotected ledger.
func (t *Table) Prefix() string {
	if t == nil {
		return ""
	}
	return t.prefix
}

// Reserved reports whether key is under the reserved prefix.
func (t *Table) Reserved(key []byte) bool {
	return t != nil && len(key) >= len(t.prefix) && string(key[:len(t.prefix)]) == t.prefix
}

// Revision returns a number that increases with every change to the table. It is 0 for an
// unprotected ledger.
func (t *Table) Revision() uint64 {
	if t == nil {
		return 0
	}
	return t.revision
}

// Authenticate returns the principal for secret. It fails with ErrSecret, ErrUnknown or ErrExpired.
func (t *Table) Authenticate(secret string, now time.Time) (*Principal, error) {
	hash, err := HashSecret(secret)
	if err != nil {
		return nil, err
	}
	// The hash of a client's input reveals nothing about other hashes, so the lookup need not be
	// constant-time.
	h := t.secrets[hash[0]][hash]
	if h == nil {
		return nil, ErrUnknown
	}
	for _, s := range h.key.Secrets {
		if s.SHA256 == hash && !hasExpired(s.Expires, now) && !h.key.HasExpired(now) {
			return h.who, nil
		}
	}
	return nil, ErrExpired
}

// HasSecret reports whether any access key has a secret with this hash, even an expired one.
func (t *Table) HasSecret(hash Hash) bool { return t.secrets[hash[0]][hash] != nil }

// AuthenticateCertificate returns the principal for the common name of a verified client
// certificate. It fails with ErrUnknown or ErrExpired.
func (t *Table) AuthenticateCertificate(name string, now time.Time) (*Principal, error) {
	h := t.parsed(name)
	switch {
	case h == nil || !h.key.Certificate:
		return nil, ErrUnknown
	case h.key.HasExpired(now):
		return nil, ErrExpired
	}
	return h.who, nil
}

// Keys returns all access keys, sorted by name, including the hashes of their secrets. The caller
// must not modify them.
func (t *Table) Keys() []Key {
	if t == nil {
		return nil
	}
	out := make([]Key, 0, t.count)
	for _, name := range slices.Sorted(t.keys.names) {
		out = append(out, t.parsed(name).key)
	}
	return out
}

// Revokes reports whether t denies anything that an earlier table allowed. An unprotected ledger
// allows everything. Any change to an existing access key counts, because a rotation makes old
// secrets expire.
func (t *Table) Revokes(earlier *Table) bool {
	if t == nil || earlier == nil {
		return t != nil
	}
	for name, value := range earlier.values.all {
		if !bytes.Equal(t.Value(name), value) {
			return true
		}
	}
	return false
}

// EntryKey returns the key of the entries that define the access key with the given name.
func (t *Table) EntryKey(name string) []byte { return entryKey(t.Prefix(), name) }

// IsKeyEntry reports whether the entry with the given key creates, updates or revokes an access
// key.
func IsKeyEntry(prefix string, key []byte) bool {
	_, ok := nameOf(prefix, key)
	return ok
}

func nameOf(prefix string, key []byte) (string, bool) {
	return strings.CutPrefix(string(key), prefix+KeysSubprefix)
}

// With returns the table that results from applying the access key entry at seq. The entry is a put
// of value, or a delete if value is nil. The first such entry sets the prefix. Every member applies
// the same entries, so With never fails, even if value is invalid.
func (t *Table) With(prefix string, seq uint64, key, value []byte) *Table {
	name, ok := nameOf(prefix, key)
	if !ok {
		return t
	}
	next := new(Table)
	if t != nil {
		*next = *t
	}
	next.prefix, next.revision = prefix, seq+1
	next.setKey(name, value, true)
	return next
}

// setKey stores the latest value of an access key, or deletes the key if value is nil. The table
// must not be published yet. isCopy states that it shares shards with another table.
func (t *Table) setKey(name string, value []byte, isCopy bool) {
	values, keys := t.values.edit(shardOf(name), isCopy), t.keys.edit(shardOf(name), isCopy)
	if before := keys[name]; before != nil {
		for _, s := range before.key.Secrets {
			delete(t.secrets.edit(s.SHA256[0], isCopy), s.SHA256)
		}
		t.removeHolder(&before.key, isCopy)
		delete(keys, name)
	}
	if before, ok := values[name]; ok {
		t.count, t.totalBytes = t.count-1, t.totalBytes-len(before)
		delete(values, name)
	}
	if isRecord(name) {
		t.setRecord(name, value, isCopy)
	}
	if value == nil {
		return
	}
	values[name] = slices.Clone(value)
	t.count, t.totalBytes = t.count+1, t.totalBytes+len(value)
	k, ok := ParseKey(value)
	if !ok || k.Name != name {
		return
	}
	h := &parsedKey{*k, k.newPrincipal()}
	keys[name] = h
	t.addHolder(&h.key, isCopy)
	for _, s := range k.Secrets {
		t.secrets.edit(s.SHA256[0], isCopy)[s.SHA256] = h
	}
}

// parsed returns the valid access key with exactly this name, or nil.
func (t *Table) parsed(name string) *parsedKey { return t.keys[shardOf(name)][name] }
