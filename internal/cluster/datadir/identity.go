package datadir

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/archive"
)

// A Dir is an open data directory. It is safe for concurrent
// use.
//
// IDENTITY records a feature level before the log contains anything of that level. An older version
// therefore rejects the directory at startup instead of failing in the middle of the log.
type Dir struct {
	opts     *Options
	location locationKeeper

	Record *identity.Record // the identity at the time of Open; immutable

	mu        sync.Mutex                         // held while the file is written
	current   identity.Record                    // the content of the file; guarded by mu
	recovered atomic.Pointer[identity.Recovered] // from current; nil if never recovered

	levelMu        sync.Mutex    // held while the level is raised; acquired before mu
	level          atomic.Uint32 // the feature level in the file
	requestedLevel atomic.Uint32 // the level that the raft loop will propose once it is in the file
	mayHoldKeys    atomic.Bool   // the access key marker (identity.KeysName) exists
}

// Instance returns the random number that distinguishes this data from any other with the same node ID.
func (s *Dir) Instance() uint64 { return uint64(s.Record.Instance) }

// Update applies edit to the IDENTITY file. s.Record does not change.
func (s *Dir) Update(edit func(*identity.Record)) error {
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
// replaced.
func (s *Dir) pruneMovedAddresses(st *raft.Status) error {
	was := s.recovered.Load()
	if was == nil || st == nil || st.MembersPending {
		return nil
	}
	next := was.Settled(st.Members)
	if next == was {
		return nil
	}
	err := s.Update(func(id *identity.Record) {
		settled := *next
		settled.Endorsement = id.Endorsement() // it may have gained its end since the directory was opened
		id.Recovered = &settled
	})
	if err != nil {
		s.opts.Logger.Warn("failed to record the new addresses of members; will retry", "error", err)
		return err
	}
	s.recovered.Store(next)
	return nil
}

// updateContacts records the other members in IDENTITY. It skips the write if they are the initial
// members, which IDENTITY already lists. A node needs these contacts to find its peers if the
// membership has been trimmed from its log and its manifest is unreadable.
func (s *Dir) updateContacts(st *raft.Status) error {
	if st.MembersPending || st.Removed || len(st.Members.Members) == 0 {
		return nil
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
		return nil
	}
	err := s.Update(func(id *identity.Record) { id.Contacts = contacts })
	if err != nil {
		s.opts.Logger.Debug("failed to record the other members; will retry", "error", err)
	}
	return err
}

// MarkLevel durably records that the directory may contain data of the given feature level. It must
// be called before such data is written.
func (s *Dir) MarkLevel(level uint16) error {
	s.levelMu.Lock()
	defer s.levelMu.Unlock()
	if uint32(level) <= s.level.Load() {
		return nil
	}
	if err := s.Update(func(id *identity.Record) { id.Format = max(id.Format, identity.FormatOf(level)) }); err != nil {
		return err
	}
	s.level.Store(uint32(level))
	s.opts.Logger.Info("data directory now requires a version that supports this feature level", "level", level)
	return nil
}

// Level returns the feature level in IDENTITY.
func (s *Dir) Level() uint16 { return uint16(s.level.Load()) }

// IsAtFloor reports whether the directory may hold the formats that this binary writes. Until then,
// the release that wrote the directory can still open it.
func (s *Dir) IsAtFloor() bool { return s.Level() >= identity.Floor }

// RequestLevel asks MarkRequestedLevel for a level, and reports whether the request is new.
func (s *Dir) RequestLevel(level uint16) bool {
	return s.requestedLevel.Swap(uint32(level)) != uint32(level)
}

// MayHoldKeys reports whether the marker for access keys exists.
func (s *Dir) MayHoldKeys() bool { return s.mayHoldKeys.Load() }

// Moved returns m with the address that a recovery has given it, if any.
func (s *Dir) Moved(m raft.Member) raft.Member { return s.recovered.Load().Moved(m) }

// NoteMembers records what has changed in the committed membership: the members' addresses, and this
// node's location. Only one goroutine may call it. Failures are retried by the next call.
func (s *Dir) NoteMembers(st *raft.Status) error {
	return errors.Join(s.pruneMovedAddresses(st), s.updateContacts(st), s.location.update(st))
}

// MarkRequestedLevel marks the directory for the level that the raft loop has requested.
func (s *Dir) MarkRequestedLevel() error {
	return s.MarkLevel(uint16(s.requestedLevel.Load()))
}

// MarkKeys durably records that the ledger may be protected, before the first access key is
// written. The node then never treats the ledger as unprotected, even if it loses its state.
func (s *Dir) MarkKeys() error {
	if s.mayHoldKeys.Load() {
		return nil
	}
	if err := identity.MarkKeys(s.opts.FS, s.opts.Dir); err != nil {
		return err
	}
	s.mayHoldKeys.Store(true)
	return nil
}

// MarkEntries calls MarkLevel and MarkKeys as needed for entries that are about to be appended to
// the log.
func (s *Dir) MarkEntries(entries []raft.Entry) error {
	for i := range entries {
		if entries[i].Kind == raft.EntryNormal && command.IsReserved(entries[i].Data) {
			if err := s.MarkKeys(); err != nil {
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
		if err := s.MarkLevel(m.Level); err != nil {
			return err
		}
	}
	return nil
}

// IsInitialMembership reports whether this node is an initial member and no leader has changed the
// membership yet.
func (s *Dir) IsInitialMembership(members raft.Membership) bool {
	initial, err := s.Record.Membership()
	return err == nil && len(initial.Members) > 0 && slices.Equal(members.Members, initial.Members)
}

// IsRestoredFrom reports whether this ledger was restored from exactly this publication.
func (s *Dir) IsRestoredFrom(latest *archive.Latest) bool {
	r := s.Record.Restored
	return r != nil && r.Version == latest.Version && r.Manifest == latest.ManifestSHA256
}

// CanTakeOver reports whether this cluster may take over the archive as published. That is allowed
// if the cluster was restored from exactly this publication. It is also allowed if the cluster's
// members belonged to the cluster that owns the archive.
func (s *Dir) CanTakeOver(latest *archive.Latest) bool {
	return s.IsRestoredFrom(latest) || s.DescendsFrom(latest.Owner.Cluster)
}

// DescendsFrom reports whether recoveries or failovers have made this cluster out of another. A
// member that has failed back knows all but the last failover only from EarlierFailovers.
func (s *Dir) DescendsFrom(cluster string) bool {
	return slices.Contains(s.Record.Former(), cluster) ||
		slices.ContainsFunc(s.Record.EarlierFailovers, func(f *identity.Failover) bool { return f.Former == cluster })
}
