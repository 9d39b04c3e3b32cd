package access

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"
)

// MaxReplayedRevocations limits the revocations in one request, each of which can take a write.
const MaxReplayedRevocations = 64

// A Revocation is a decision that has ended access, in the form in which a restored ledger repeats it.
// Exactly one of Secret, Certificate and Tenant is set.
type Revocation struct {
	// Key is the name of the access key. It does not identify a secret, because names are reused.
	Key         string `json:"access_key,omitempty"`
	Secret      Hash   `json:"secret_sha256,omitzero"`
	Certificate bool   `json:"certificate,omitempty"`
	// Expires is set if a rotation has replaced Secret, and is the end of the overlap.
	Expires time.Time `json:"expires,omitzero"`

	// Tenant was closed. Prefixes has at most MaxPrefixes of its prefixes.
	Tenant   string   `json:"tenant,omitempty"`
	Prefixes []string `json:"prefixes,omitempty"`

	// Seq and Time are those of the entry that records the decision.
	Seq  uint64    `json:"seq"`
	Time time.Time `json:"time"`
}

// Validate returns a one-line error unless r names one secret, one certificate or one tenant.
func (r *Revocation) Validate() error {
	hasSecret := r.Secret != Hash{}
	switch {
	case r.Time.IsZero():
		return errors.New("a revocation has no time")
	case r.Tenant == "" && hasSecret != r.Certificate:
		return validateName(r.Key)
	case r.Tenant != "" && !hasSecret && !r.Certificate:
		return r.tenantKey().Validate()
	}
	return errors.New("a revocation must have one of secret_sha256, certificate and tenant")
}

// tenantKey returns an access key that has the closed tenant's prefixes, for the checks of those.
func (r *Revocation) tenantKey() *Key {
	return &Key{Name: "tenant", Role: Writer, Tenant: r.Tenant, Prefixes: r.Prefixes}
}

// IsRotation reports whether the access key has outlived the secret that r ends.
func (r *Revocation) IsRotation() bool { return !r.Expires.IsZero() }

// Target identifies the secret, the certificate or the tenant that r ends, in any history of the ledger.
func (r *Revocation) Target() string {
	switch {
	case r.Tenant != "":
		return "tenant " + r.Tenant
	case r.Certificate:
		return "certificate " + r.Key
	}
	return fmt.Sprintf("secret %x", r.Secret)
}

// IsBefore reports whether r was decided before other. Times come first, because seqs repeat after a restore.
func (r *Revocation) IsBefore(other *Revocation) bool {
	if r.Time.Equal(other.Time) {
		return r.Seq < other.Seq
	}
	return r.Time.Before(other.Time)
}

// An Outcome is what a replay has done about one revocation.
type Outcome string

const (
	Unchanged   Outcome = "unchanged"    // The ledger already allowed no more.
	Revoked     Outcome = "revoked"      // The secret or the certificate is gone.
	NeedsSecret Outcome = "needs_secret" // The access key has only replaced secrets, now or since an earlier replay.
	Closed      Outcome = "closed"       // The tenant is closed, and its access keys are gone.
	OtherTenant Outcome = "other_tenant" // The tenant's name or prefix was given out again, so nothing was closed.
	OwnKey      Outcome = "own_key"      // The credential remains, because the caller uses it.
	LastAdmin   Outcome = "last_admin"   // The secret remains, because no other permanent admin exists.
)

// Replayed is the result of replaying one revocation.
type Replayed struct {
	Name    string  `json:"name"` // of the access key in this ledger, or of the tenant
	Outcome Outcome `json:"outcome"`
}

// A KeyHistory derives the revocations of one name from its entries, which it gets newest first.
type KeyHistory struct {
	// HasDelete indicates that one of the entries so far is a delete, so that all older secrets are revoked.
	HasDelete bool

	newer *keyVersion // the previous argument of Add, or nil
}

type keyVersion struct {
	key  Key // zero for a delete
	seq  uint64
	time time.Time
}

// Add takes the next older entry, whose value is nil for a delete. It returns the credentials that this
// entry is the last to have. For the first entry, it returns the secrets whose overlap has begun.
func (h *KeyHistory) Add(seq uint64, at time.Time, value []byte) []Revocation {
	version := &keyVersion{seq: seq, time: at}
	if key, ok := ParseKey(value); ok {
		version.key = *key
	}
	newer := h.newer
	h.newer = version
	h.HasDelete = h.HasDelete || value == nil

	if newer == nil {
		return version.findOverlaps()
	}
	return version.findDropped(newer, h.HasDelete)
}

func (v *keyVersion) findOverlaps() (list []Revocation) {
	for _, s := range v.key.Secrets {
		if !s.Expires.IsZero() {
			list = append(list, Revocation{Key: v.key.Name, Secret: s.SHA256, Expires: s.Expires, Seq: v.seq, Time: v.time})
		}
	}
	return list
}

// findDropped returns the credentials of v that the next version lacks. isRevoked indicates that the
// access key was deleted, then or later.
func (v *keyVersion) findDropped(next *keyVersion, isRevoked bool) (list []Revocation) {
	for _, s := range v.key.Secrets {
		if next.key.indexOfSecret(s.SHA256) >= 0 {
			continue
		}
		r := Revocation{Key: v.key.Name, Secret: s.SHA256, Seq: next.seq, Time: next.time}
		switch {
		case isRevoked:
			// A backup from before the rotation must lose the whole access key, and not only this secret.
		case hasExpired(s.Expires, next.time):
			r.Expires = s.Expires
		default:
			r.Expires = next.time
		}
		list = append(list, r)
	}

	if v.key.Certificate && !next.key.Certificate {
		list = append(list, Revocation{Key: v.key.Name, Certificate: true, Seq: next.seq, Time: next.time})
	}
	return list
}

// indexOfSecret returns -1 if k lacks the secret.
func (k *Key) indexOfSecret(hash Hash) int {
	return slices.IndexFunc(k.Secrets, func(s Secret) bool { return s.SHA256 == hash })
}

// HasLastingSecret reports whether k has a secret that no rotation has replaced. Only a replay leaves an
// access key with nothing but replaced secrets.
func (k *Key) HasLastingSecret() bool {
	return slices.ContainsFunc(k.Secrets, func(s Secret) bool { return s.Expires.IsZero() })
}

// FindHolder returns the access key that has the secret or the certificate of r, or nil. The caller must
// not modify it.
func (t *Table) FindHolder(r *Revocation) *Key {
	if t == nil {
		return nil
	}
	if h := t.secrets[r.Secret[0]][r.Secret]; h != nil && !r.Certificate {
		return &h.key
	}
	if h := t.parsed(r.Key); h != nil && r.Certificate && h.key.Certificate {
		return &h.key
	}
	return nil
}

// Withdraw returns the change that repeats the revocation of a secret or a certificate, or nil if the table
// allows no more than r does. An access key without any credential is deleted, whereas a rotated one remains,
// so that another rotation can give it a secret. It returns ErrLastAdmin if no permanent admin would remain.
func (t *Table) Withdraw(r *Revocation) (*Change, error) {
	holder := t.FindHolder(r)
	if holder == nil {
		return nil, nil
	}

	k := *holder
	k.Secrets = slices.Clone(k.Secrets)
	i := k.indexOfSecret(r.Secret)
	switch {
	case r.Certificate:
		k.Certificate = false
	case !r.IsRotation():
		k.Secrets = slices.Delete(k.Secrets, i, i+1)
	case hasExpired(k.Secrets[i].Expires, r.Expires):
		// A replay never extends an overlap.
		return nil, nil
	default:
		k.Secrets[i].Expires = r.Expires
	}

	if !k.isPermanentAdmin() && t.isLastAdmin(holder) {
		return nil, ErrLastAdmin
	}
	if len(k.Secrets) == 0 && !k.Certificate {
		change, err := t.RevokeAndRecord(k.Name)
		return &change, err
	}
	change, err := newChange(t.prefix, t.revision, &k)
	return &change, err
}

// RecordClosedTenant returns the change that records the closed tenant of r, which the table lacks, so that
// its name and its prefixes stay out of use. It returns ErrTenantConflict if another tenant has a prefix.
func (t *Table) RecordClosedTenant(r *Revocation) (Change, error) {
	if err := t.checkTenantPrefixes(r.tenantKey()); err != nil {
		return Change{}, fmt.Errorf("%w: %w", ErrTenantConflict, err)
	}
	return t.recordChange(&Tenant{Name: r.Tenant, Prefixes: r.Prefixes, IsClosed: true})
}

// After returns the table that results from a change.
func (t *Table) After(c *Change) *Table {
	next := t.With(c.Prefix, t.revision, c.Key, c.Value)
	for _, key := range c.Revoked {
		next = next.With(c.Prefix, next.revision, key, nil)
	}
	return next
}

// TenantOfEntry returns the tenant that the value of an access key or of a tenant's record names, or "".
func TenantOfEntry(value []byte) string {
	var named struct {
		Tenant string `json:"tenant"`
	}
	_ = json.Unmarshal(value, &named) // An entry that does not parse names none.
	return named.Tenant
}
