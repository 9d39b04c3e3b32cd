package node

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/archive"
)

// The cluster's feature level, which is part of its membership, determines what a member may log or
// send that older versions cannot read. The leader raises the level once every member supports the
// new level and package membership allows it.
const (
	// levelSegmentNames is the level from which a segment's object can have a numbered name
	// (objstore.SegmentNameN).
	levelSegmentNames = 1
	// levelKeys is the level from which the log can contain writes under the reserved prefix, and
	// therefore access keys.
	levelKeys = 2
)

// identityStore owns the IDENTITY file and the marker for access keys. It is safe for concurrent
// use.
//
// IDENTITY records a feature level before the log contains anything of that level. An older version
// therefore rejects the directory at startup instead of failing in the middle of the log.
type identityStore struct {
	opts     *Options
	location locationKeeper

	record *identity.Record // the identity at the time of Open; immutable

	mu        sync.Mutex                         // held while the file is written
	current   identity.Record                    // the content of the file; guarded by mu
	recovered atomic.Pointer[identity.Recovered] // from current; nil if never recovered

	levelMu        sync.Mutex    // held while the level is raised; acquired before mu
	level          atomic.Uint32 // the feature level in the file
	requestedLevel atomic.Uint32 // the level that the raft loop will propose once it is in the file
	mayHoldKeys    atomic.Bool   // the access key marker (identity.KeysName) exists
}

// load initializes the store with the identity that Open has read or created.
func (s *identityStore) load(id *identity.Record) {
	s.record = id
	s.level.Store(uint32(id.Level()))
	s.current = *id
	s.recovered.Store(id.Recovered)
}

// instance implements [Node.Instance].
func (s *identityStore) instance() uint64 { return uint64(s.record.Instance) }

// update applies edit to the IDENTITY file. s.record does not change.
func (s *identityStore) update(edit func(*identity.Record)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.current
	edit(&next)
	if err := next.Write(s.opts.FS, s.opts.Dir); err != nil {
		return fmt.Errorf("write identity: %w", err)
	}
	s.current = next
	return nil
}

// pruneMovedAddresses removes the pre-recovery addresses that the committed configuration has
// replaced. The log cleaner calls it.
func (s *identityStore) pruneMovedAddresses(st *raft.Status) {
	was := s.recovered.Load()
	if was == nil || st == nil || st.MembersPending {
		return
	}
	next := was.Settled(st.Members)
	if next == was {
		return
	}
	if err := s.update(func(id *identity.Record) { id.Recovered = next }); err != nil {
		s.opts.Logger.Warn("failed to record the new addresses of members; will retry", "error", err)
		return
	}
	s.recovered.Store(next)
}

// updateContacts records the other members in IDENTITY. It skips the write if they are the initial
// members, which IDENTITY already lists. A node needs these contacts to find its peers if the
// membership has been trimmed from its log and its manifest is unreadable. The log cleaner calls
// updateContacts.
func (s *identityStore) updateContacts(st *raft.Status) {
	if st.MembersPending || st.Removed || len(st.Members.Members) == 0 {
		return
	}
	others := func(members []identity.Member) (out []identity.Member) {
		for _, m := range members {
			if m.NodeID != s.opts.NodeID {
				out = append(out, identity.Member{NodeID: m.NodeID, RaftAddr: m.RaftAddr})
			}
		}
		return out
	}
	var contacts []identity.Member
	for _, m := range st.Members.Members {
		contacts = append(contacts, identity.Member{NodeID: m.ID, RaftAddr: m.RaftAddr})
	}
	contacts = others(contacts)
	s.mu.Lock()
	known := s.current.Contacts
	if len(known) == 0 {
		known = others(s.current.Founding)
	}
	s.mu.Unlock()
	if slices.Equal(known, contacts) {
		return
	}
	if err := s.update(func(id *identity.Record) { id.Contacts = contacts }); err != nil {
		s.opts.Logger.Debug("failed to record the other members; will retry", "error", err)
	}
}

// markLevel durably records that the directory may contain data of the given feature level. It must
// be called before such data is written.
func (s *identityStore) markLevel(level uint16) error {
	s.levelMu.Lock()
	defer s.levelMu.Unlock()
	if uint32(level) <= s.level.Load() {
		return nil
	}
	if err := s.update(func(id *identity.Record) { id.Format = identity.FormatOf(level) }); err != nil {
		return err
	}
	s.level.Store(uint32(level))
	s.opts.Logger.Info("data directory now requires a version that supports this feature level", "level", level)
	return nil
}

// markRequestedLevel marks the directory for the level that the raft loop has requested.
func (s *identityStore) markRequestedLevel() error {
	return s.markLevel(uint16(s.requestedLevel.Load()))
}

// markKeys durably records that the ledger may be protected, before the first access key is
// written. The node then never treats the ledger as unprotected, even if it loses its state.
func (s *identityStore) markKeys() error {
	if s.mayHoldKeys.Load() {
		return nil
	}
	if err := identity.MarkKeys(s.opts.FS, s.opts.Dir); err != nil {
		return err
	}
	s.mayHoldKeys.Store(true)
	return nil
}

// markEntries calls markLevel and markKeys as needed for entries that are about to be appended to
// the log.
func (s *identityStore) markEntries(entries []raft.Entry) error {
	for i := range entries {
		if entries[i].Kind == raft.EntryNormal && command.IsReserved(entries[i].Data) {
			if err := s.markKeys(); err != nil {
				return err
			}
		}
		if entries[i].Kind != raft.EntryMembers {
			continue
		}
		m, err := raft.ParseMembership(entries[i].Data)
		if err != nil {
			return err
		}
		if err := s.markLevel(m.Level); err != nil {
			return err
		}
	}
	return nil
}

// isInitialMembership reports whether this node is an initial member and no leader has changed the
// membership yet.
func (s *identityStore) isInitialMembership(members raft.Membership) bool {
	initial, err := s.record.Membership()
	return err == nil && len(initial.Members) > 0 && slices.Equal(members.Members, initial.Members)
}

// isRestoredFrom reports whether this ledger was restored from exactly this publication.
func (s *identityStore) isRestoredFrom(latest *archive.Latest) bool {
	r := s.record.Restored
	return r != nil && r.Version == latest.Version && r.Manifest == latest.ManifestSHA256
}

// canTakeOver reports whether this cluster may take over the archive as published. That is allowed
// if the cluster was restored from exactly this publication. It is also allowed if the cluster's
// members belonged to the cluster that owns the archive.
func (s *identityStore) canTakeOver(latest *archive.Latest) bool {
	return s.isRestoredFrom(latest) || s.descendsFrom(latest.Owner.Cluster)
}

// descendsFrom reports whether recoveries or failovers have made this cluster out of another. A
// member that has failed back knows all but the last failover only from EarlierFailovers.
func (s *identityStore) descendsFrom(cluster string) bool {
	return slices.Contains(s.record.Former(), cluster) ||
		slices.ContainsFunc(s.record.EarlierFailovers, func(f *identity.Failover) bool { return f.Former == cluster })
}
