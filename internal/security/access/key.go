package access

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

const (
	// MaxKeys bounds how many keys a ledger has.
	MaxKeys = 10_000
	// maxKeysBytes bounds what they take together, as each manifest has all of them and can hold only so much (manifest.MaxOpaqueBytes).
	maxKeysBytes = 32 << 20
	// MaxNameBytes bounds the name of a key.
	MaxNameBytes = 64
	// MaxPrefixes bounds the prefixes of one key, and MaxPrefixBytes each of them.
	MaxPrefixes    = 32
	MaxPrefixBytes = 512
	// maxSecrets bounds the secrets of one key: the newest, and those that a rotation lets live on for a while.
	maxSecrets = 4
)

// Key is one key as the ledger keeps it: the value of the entry that made it.
type Key struct {
	Name string `json:"name"`
	Role Role   `json:"role"`
	// Prefixes bound which of the ledger's keys it is for; empty for all.
	Prefixes []string `json:"prefixes,omitempty"`
	// Expires is when the key ends; zero for never.
	Expires time.Time `json:"expires,omitzero"`
	// Certificate says that a client certificate with this common name stands for the key.
	Certificate bool     `json:"certificate,omitempty"`
	Secrets     []Secret `json:"secrets,omitempty"`
}

// Secret is one of the secrets that a key has at a time.
type Secret struct {
	SHA256 Hash `json:"sha256"`
	// Expires is when this secret ends, after a rotation; zero for not before the key does.
	Expires time.Time `json:"expires,omitzero"`
}

// Validate says what is wrong with a key that somebody asks for, in one line.
func (k *Key) Validate() error {
	if err := validName(k.Name); err != nil {
		return err
	}
	if !slices.Contains(Roles(), k.Role) {
		_, err := ParseRole(string(k.Role))
		return err
	}
	if len(k.Prefixes) > MaxPrefixes {
		return fmt.Errorf("a key has at most %d prefixes", MaxPrefixes)
	}
	for _, p := range k.Prefixes {
		switch {
		case p == "":
			return fmt.Errorf("a prefix is empty: leave out all prefixes for a key to the whole ledger")
		case len(p) > MaxPrefixBytes:
			return fmt.Errorf("a prefix has at most %d bytes", MaxPrefixBytes)
		case !utf8.ValidString(p):
			return fmt.Errorf("prefix %.40q is not UTF-8", p)
		}
	}
	if len(k.Prefixes) > 0 && (k.Role == Operator || k.Role == Admin) {
		return fmt.Errorf("the role %s is for the whole ledger, and takes no prefix", k.Role)
	}
	return nil
}

// validName refuses names that a header, a shell or a path would change.
func validName(name string) error {
	if name == "" {
		return fmt.Errorf("the key has no name")
	}
	if len(name) > MaxNameBytes {
		return fmt.Errorf("the name of a key has at most %d bytes", MaxNameBytes)
	}
	for i, r := range name {
		letter := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9'
		if !letter && (i == 0 || !strings.ContainsRune("._@-", r)) {
			return fmt.Errorf("name %.40q: letters, digits and . _ @ - are allowed, a letter or digit first", name)
		}
	}
	return nil
}

// Ended says whether the key has expired.
func (k *Key) Ended(now time.Time) bool { return ended(k.Expires, now) }

func ended(expires, now time.Time) bool { return !expires.IsZero() && !now.Before(expires) }

// principal is who shows this key.
func (k *Key) principal() *Principal {
	return &Principal{Name: k.Name, Role: k.Role, Prefixes: normal(k.Prefixes)}
}

// encode returns the value of the entry that makes or changes the key.
func (k *Key) encode() ([]byte, error) { return json.Marshal(k) }

// parseKey reads the value of an entry. A key that this program does not understand grants nothing.
func parseKey(value []byte) (*Key, bool) {
	var k Key
	if err := json.Unmarshal(value, &k); err != nil || k.Validate() != nil {
		return nil, false
	}
	return &k, true
}
