package audit

import (
	"cmp"
	"context"
	"regexp"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxStatusBytes exceeds the size of a well-formed status.
const maxStatusBytes = 128

var keyStoreValue = regexp.MustCompile(`^\{"key_store":"[0-9a-f]{32}"\}$`)

// A statusChange is the entry that records the key store, or a version of a subject's status.
type statusChange struct {
	seq     uint64
	isStore bool
}

func parseStatusChange(e *sstable.Entry) (c statusChange, ok bool) {
	c.seq = e.Seq
	if e.Op != tlog.OpPut || e.ContentType != erasure.ContentType {
		return c, false
	}
	c.isStore = string(e.Key) == erasure.StoreKey
	if c.isStore {
		return c, keyStoreValue.Match(e.Value)
	}
	_, ok = erasure.ParseStatusKey(e.Key)
	_, err := erasure.ParseStatus(e.Value)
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

// checkStatus compares an entry of the catalog with its previous version, if both are statuses. The
// indexState accounts for malformed ones.
func (l *catalogLoader) checkStatus(ctx context.Context, e *sstable.Entry, r *Report) error {
	status, malformed := erasure.ParseStatus(e.Value)
	if malformed != nil {
		return nil
	}
	if err := l.load(ctx, 0, e.Seq); err != nil {
		return err
	}
	previous, _, err := l.newest(e.Key, 0, e.Seq)
	if old, _ := erasure.ParseStatus(previous.Value); err == nil && !status.CanFollow(old) {
		r.addBounded(reversalFinding(l.source.Name(), e.Seq))
	}
	return err
}

func reversalFinding(file string, seq uint64) Finding {
	return Finding{Kind: KindInvariant, File: file, Seq: &seq, Problem: "this status of a subject undoes an erasure, or erases despite a legal hold"}
}
