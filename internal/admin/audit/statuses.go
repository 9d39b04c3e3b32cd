package audit

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxKnownStatuses limits a statusHistory to about 30 MiB.
const maxKnownStatuses = 400_000

var keyStoreValue = regexp.MustCompile(`^\{"key_store":"[0-9a-f]{32}"\}$`)

// A statusChange is the entry that records the key store, or a version of a subject's status.
type statusChange struct {
	seq     uint64
	isStore bool
	subject erasure.SubjectID
	status  erasure.Status
}

func parseStatusChange(e *sstable.Entry) (c statusChange, ok bool) {
	if c.seq = e.Seq; e.Op != tlog.OpPut || e.ContentType != erasure.ContentType {
		return c, false
	}
	if c.isStore = string(e.Key) == erasure.StoreKey; c.isStore {
		return c, keyStoreValue.Match(e.Value)
	}
	var err error
	c.subject, ok = erasure.ParseStatusKey(e.Key)
	c.status, err = erasure.ParseStatus(e.Value)
	return c, ok && err == nil
}

// applyStatuses checks that the key store is recorded once, before all statuses. It sorts changes.
func (s *indexState) applyStatuses(changes []statusChange) {
	slices.SortFunc(changes, func(a, b statusChange) int { return cmp.Compare(a.seq, b.seq) })
	for _, c := range changes {
		switch {
		case c.isStore && s.KeyStore == nil: // It claims system.Root, so earlier keys must be checked.
			s.KeyStore, s.Outdated = &c.seq, true
		case s.KeyStore == nil, c.isStore && c.seq != *s.KeyStore, c.seq < *s.KeyStore:
			s.Invalid = cmp.Or(s.Invalid, &c.seq)
		}
	}
}

// A statusHistory holds the newest status that an Auditor has read of each subject. It is too large
// for the State, so versions that different runs have read are not compared.
type statusHistory map[erasure.SubjectID]knownStatus

type knownStatus struct {
	erasure.Status
	seq uint64
}

// add adds sorted changes, and returns the seq of the first that cannot follow its predecessor.
func (h statusHistory) add(changes []statusChange) (invalid *uint64) {
	for _, c := range changes {
		old, isKnown := h[c.subject]
		if c.isStore || isKnown && c.seq <= old.seq {
			continue
		}
		if !c.status.CanFollow(old.Status) {
			invalid = cmp.Or(invalid, &c.seq)
		}
		if isKnown || len(h) < maxKnownStatuses {
			h[c.subject] = knownStatus{c.status, c.seq}
		}
	}
	return invalid
}
