package privacy

import (
	"encoding/json"
	"math"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
)

// A writerLookup finds out whether the values of a tenant's subject were written by guests: access keys
// without a tenant. An entry has only its writer's name. That access key may have been revoked since,
// and its name given to one of the other kind, so the key's version at the time of the write decides.
type writerLookup struct {
	reader Ledger
	table  *access.Table
	tenant string
	// mustBeExact forbids a guess from the current access key if its history cannot be read.
	mustBeExact bool

	versions map[string][]writerVersion // by name, newest first
}

// A writerVersion describes an access key from the entry seq on.
type writerVersion struct {
	seq     uint64
	isGuest bool
}

// isByGuest reports whether an access key without a tenant wrote e. Calls must be in seq order.
func (w *writerLookup) isByGuest(e *ledger.Entry) (bool, error) {
	versions, isKnown := w.versions[e.Principal]
	if !isKnown {
		var err error
		versions, err = w.readVersions(e.Principal, e.Seq)
		if err != nil && !w.canAssumeTenant(e.Principal) {
			return false, err
		}
		w.versions[e.Principal] = versions
	}
	for _, v := range versions {
		if v.seq < e.Seq {
			return v.isGuest, nil
		}
	}
	return false, nil
}

// canAssumeTenant reports whether the named writer may count as the tenant's without its history. That
// keeps a search of recent values working while the archive is down.
func (w *writerLookup) canAssumeTenant(name string) bool {
	current := w.table.Key(name)
	return !w.mustBeExact && current != nil && current.Tenant == w.tenant
}

// readVersions returns the versions of an access key, back to the one that was valid at seq.
func (w *writerLookup) readVersions(name string, seq uint64) ([]writerVersion, error) {
	it, err := w.reader.History(w.table.EntryKey(name), math.MaxUint64, true)
	if err != nil {
		return nil, err
	}
	defer it.Close()
	var versions []writerVersion
	for it.Next() {
		stored := it.Entry()
		var k access.Key
		if json.Unmarshal(stored.Value, &k) != nil {
			// This is a revocation. A write that was in flight can follow it.
			continue
		}
		versions = append(versions, writerVersion{stored.Seq, k.Tenant == ""})
		if stored.Seq < seq {
			break
		}
	}
	return versions, it.Err()
}
