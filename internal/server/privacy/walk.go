package privacy

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// A tenantWalk visits a tenant's puts in seq order, without their values, and finds their distinct
// encryption keys. Listing the key store could not find those, because its objects name no tenant.
type tenantWalk struct {
	tenant    *access.Tenant
	from, end uint64
	// stop and isEnough end the walk early, but not before it has visited one entry. isEnough gets the
	// number of distinct keys so far.
	stop     time.Time
	isEnough func(keys int) bool

	visitUnencrypted func(e *ledger.Entry)
	visitEncrypted   func(e *ledger.Entry, key erasure.KeyID, isNewKey bool) error
}

// walkTenant runs w, and returns the seq at which to continue. That is w.end if the walk is complete.
func (s *Service) walkTenant(w tenantWalk) (next uint64, _ error) {
	if err := s.Turn.Admit(); err != nil {
		return 0, err
	}
	defer s.Turn.End()
	prefixes, err := s.findAllPrefixes(w.tenant)
	if err != nil {
		return 0, err
	}
	entries := feed.Selected(s.Ledger, SelectPrefixes(prefixes...), w.from, w.end, true)
	defer entries.Close()
	seen := make(map[erasure.KeyID]bool)
	for isFirst := true; entries.Next(); isFirst = false {
		e := entries.Entry()
		if !isFirst && (w.isEnough(len(seen)) || time.Now().After(w.stop)) {
			return e.Seq, nil
		}
		if envelope, isEncrypted := erasure.ParseEnvelope(e.ContentType); isEncrypted {
			if err := w.visitEncrypted(e, envelope.Key, !seen[envelope.Key]); err != nil {
				return 0, err
			}
			seen[envelope.Key] = true
		} else if e.Op == tlog.OpPut {
			w.visitUnencrypted(e)
		}
		if err := s.Turn.Yield(); err != nil {
			return 0, err
		}
	}
	return w.end, entries.Err()
}

// findAllPrefixes returns the tenant's prefixes, and those of its access keys that were revoked before
// tenants were recorded.
func (s *Service) findAllPrefixes(t *access.Tenant) ([]string, error) {
	prefixes := slices.Clone(t.Prefixes)
	if t.CreatedBy != "" { // It has always had its record.
		return prefixes, nil
	}
	walk := feed.Selected(s.Ledger, SelectPrefixes(string(s.Caller.Table().EntryKey(""))), 0, s.Ledger.NextSeq(), false)
	defer walk.Close()
	for walk.Next() {
		if k := new(access.Key); json.Unmarshal(walk.Entry().Value, k) == nil && k.Tenant == t.Name {
			prefixes = append(prefixes, k.Prefixes...)
		}
	}
	return prefixes, walk.Err()
}
