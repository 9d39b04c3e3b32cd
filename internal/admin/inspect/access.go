package inspect

import (
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

// accessJSON describes the ledger's access keys. It includes neither secrets nor their hashes.
type accessJSON struct {
	ReservedPrefix string          `json:"reserved_prefix"`
	Keys           []clientKeyJSON `json:"keys"`
}

type clientKeyJSON struct {
	Name     string   `json:"name"`
	Role     string   `json:"role"`
	Prefixes []string `json:"prefixes,omitempty"`
	Expires  string   `json:"expires,omitempty"`

	NeighborProofs bool `json:"neighbor_proofs,omitempty"`
}

// describeScope returns the access key's role, prefixes and expiry.
func (k *clientKeyJSON) describeScope() string {
	text := k.Role
	for i, p := range k.Prefixes {
		text += [...]string{" of ", ", "}[min(i, 1)] + humanize.Key(p)
	}
	if k.NeighborProofs {
		text += " with neighbor proofs"
	}
	if k.Expires != "" {
		text += " until " + k.Expires
	}
	return text
}

func accessOf(t *access.Table) *accessJSON {
	if !t.Protected() {
		return nil
	}
	out := &accessJSON{ReservedPrefix: t.Prefix(), Keys: []clientKeyJSON{}}
	for _, k := range t.Keys() {
		key := clientKeyJSON{Name: k.Name, Role: string(k.Role), Prefixes: k.Prefixes, NeighborProofs: k.NeighborProofs}
		if !k.Expires.IsZero() {
			key.Expires = timeOf(k.Expires.UnixMicro())
		}
		out.Keys = append(out.Keys, key)
	}
	return out
}

// printAccess prints the access keys, or nothing for an unprotected ledger.
func (in *inspection) printAccess(a *accessJSON) {
	if a == nil {
		return
	}
	in.printRow("access", "%s; only the ledger writes below %s", humanize.Count(len(a.Keys), "key", "keys"), humanize.Key(a.ReservedPrefix))
	for i := range a.Keys {
		in.printRow("key", "%s, %s", humanize.Key(a.Keys[i].Name), a.Keys[i].describeScope())
	}
}
