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
	// MaxKeys is the maximum number of access keys in a ledger. Only the member that adds a key
	// checks it, so members may differ in the limit.
	MaxKeys = 20_000
	// maxKeysBytes limits the total size of the access keys, because every manifest contains all of
	// them (see manifest.MaxOpaqueBytes).
	maxKeysBytes = 32 << 20
	// MaxNameBytes is the maximum length of an access key's name.
	MaxNameBytes = 64
	// MaxPrefixes and MaxPrefixBytes limit the number and length of an access key's prefixes.
	MaxPrefixes    = 32
	MaxPrefixBytes = 512
	// maxSecrets limits the secrets of one access key: the newest, plus those still valid after a
	// rotation.
	maxSecrets = 4
)

// Key is an access key, as stored in the value of its ledger entry.
type Key struct {
	Name string `json:"name"`
	Role Role   `json:"role"`
	// Prefixes restricts the entry keys that the access key applies to. Empty means all.
	Prefixes []string `json:"prefixes,omitempty"`
	// NeighborProofs allows an access key with prefixes to request newest-version and range proofs
	// within them. Such proofs reveal the records of adjacent keys, which may be outside the
	// prefixes.
	NeighborProofs bool `json:"neighbor_proofs,omitempty"`
	// Extracts declares that the ledger proves this access key's reads from extracts, so that a client
	// accepts no weaker proof. It grants nothing.
	Extracts bool `json:"extracts,omitempty"`
	// Tenant owns the subjects that the access key names. Empty means those of the whole ledger.
	Tenant string `json:"tenant,omitempty"`
	// AppendOnly limits a writer to puts of keys that were never written.
	AppendOnly bool `json:"append_only,omitempty"`
	// AllowAdds lets an append-only writer add to balances.
	AllowAdds bool `json:"allow_adds,omitempty"`
	// ManageSubjects grants the permission of that name.
	ManageSubjects bool `json:"manage_subjects,omitempty"`
	// OpenTenants limits the writes of a writer without a tenant to the prefixes of open tenants.
	OpenTenants bool `json:"open_tenants,omitempty"`
	// Expires is the expiry time. Zero means never.
	Expires time.Time `json:"expires,omitzero"`
	// Certificate indicates that a client certificate whose common name is Name authenticates as
	// this access key.
	Certificate bool     `json:"certificate,omitempty"`
	Secrets     []Secret `json:"secrets,omitempty"`
}

// Secret is one of an access key's secrets.
type Secret struct {
	SHA256 Hash `json:"sha256"`
	// Expires is set by a rotation. Zero means that the secret is valid as long as the access key.
	Expires time.Time `json:"expires,omitzero"`
}

// Validate returns a one-line error if k is not a valid access key.
func (k *Key) Validate() error {
	if err := validateName(k.Name); err != nil {
		return err
	}
	if !slices.Contains(Roles(), k.Role) {
		_, err := ParseRole(string(k.Role))
		return err
	}
	if err := k.validateTenantOptions(); err != nil {
		return err
	}
	if len(k.Prefixes) > MaxPrefixes {
		return fmt.Errorf("an access key can have at most %d prefixes", MaxPrefixes)
	}
	for _, p := range k.Prefixes {
		switch {
		case p == "":
			return fmt.Errorf("a prefix is empty: omit all prefixes to grant access to the whole ledger")
		case len(p) > MaxPrefixBytes:
			return fmt.Errorf("a prefix can have at most %d bytes", MaxPrefixBytes)
		case !utf8.ValidString(p):
			return fmt.Errorf("prefix %.40q is not UTF-8", p)
		}
	}
	if len(k.Prefixes) > 0 && !k.Role.CanHavePrefixes() {
		return fmt.Errorf("the role %s applies to the whole ledger and cannot have a prefix", k.Role)
	}
	if k.NeighborProofs && len(k.Prefixes) == 0 {
		return fmt.Errorf("neighbor proofs are an option of access keys with prefixes: add a prefix, or omit the option")
	}
	return nil
}

// validateName rejects names that would need escaping in a header, a shell or a path.
func validateName(name string) error {
	if name == "" {
		return fmt.Errorf("the access key has no name")
	}
	if len(name) > MaxNameBytes {
		return fmt.Errorf("an access key name can have at most %d bytes", MaxNameBytes)
	}
	for i, r := range name {
		letter := (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z') || (r >= '0' && r <= '9')
		if !letter && (i == 0 || !strings.ContainsRune("._@-", r)) {
			return fmt.Errorf("invalid name %.40q: use letters, digits and . _ @ -, starting with a letter or digit", name)
		}
	}
	return nil
}

// HasExpired reports whether the access key has expired.
func (k *Key) HasExpired(now time.Time) bool { return hasExpired(k.Expires, now) }

func hasExpired(expires, now time.Time) bool { return !expires.IsZero() && !now.Before(expires) }

// newPrincipal returns the principal that k authenticates.
func (k *Key) newPrincipal() *Principal {
	return &Principal{Name: k.Name, Role: k.Role, Prefixes: normalizePrefixes(k.Prefixes), NeighborProofs: k.NeighborProofs,
		Tenant: k.Tenant, AppendOnly: k.AppendOnly, AllowAdds: k.AllowAdds, ManageSubjects: k.ManageSubjects,
		OpenTenants: k.OpenTenants}
}

// storedKey is the value of an access key's entry. If the key needs tenant support, Expires is in 1970
// and ValidUntil has the expiry. An older member, which ignores unknown fields, thus rejects the key,
// even after it has rotated it. An unknown role would also keep older clients from parsing the entry.
//
// A member that knows ValidUntil may still ignore OpenTenants. A key with that restriction therefore
// has both times in 1970, and its expiry in OpenTenantsUntil.
type storedKey struct {
	Key
	ValidUntil       time.Time `json:"valid_until,omitzero"`
	OpenTenantsUntil time.Time `json:"open_tenants_until,omitzero"`
}

// encode returns the value of the ledger entry for k.
func (k *Key) encode() ([]byte, error) {
	stored := storedKey{Key: *k}
	longAgo := time.Unix(0, 0).UTC()
	switch {
	case k.OpenTenants:
		stored.Expires = longAgo
		stored.ValidUntil = longAgo
		stored.OpenTenantsUntil = k.Expires
	case k.NeedsTenantSupport():
		stored.Expires = longAgo
		stored.ValidUntil = k.Expires
	}
	return json.Marshal(stored)
}

// ParseKey parses an entry's value. An access key that this version does not understand grants
// nothing.
func ParseKey(value []byte) (*Key, bool) {
	var k storedKey
	if err := json.Unmarshal(value, &k); err != nil || k.Validate() != nil {
		return nil, false
	}
	switch {
	case k.OpenTenants:
		k.Expires = k.OpenTenantsUntil
	case k.NeedsTenantSupport():
		k.Expires = k.ValidUntil
	}
	return &k.Key, true
}
