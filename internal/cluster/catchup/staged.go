package catchup

import (
	"fmt"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// finishFetch prepares a complete snapshot for installation and notifies the Raft loop.
func (s *Copier) finishFetch() error {
	if s.current.repair {
		return s.finishRepair()
	}
	if err := s.staging.Prepare(); vfs.IsShortage(err) {
		return err
	} else if err != nil {
		s.opts.Logger.Warn("snapshot is inconsistent; requesting a new snapshot", "error", err)
		s.manifest.from.backOff(s.opts.Now())
		s.startOver()
		return nil
	}
	index, term, encoded := s.staging.SealPoint()
	members, err := membersOf(encoded)
	if err != nil {
		return err // unreachable: stageManifest has parsed it
	}
	s.opts.Logger.Info("fetching a snapshot: all segments received and verified", "index", index, "bytes_fetched", s.fetched)
	s.phase = phaseStaged
	s.mu.Lock()
	s.staged, s.stagedAs = s.staging, raft.Snapshot{Index: index, Term: term, Members: members}
	s.handed, s.claimed = false, false
	s.progress = fmt.Sprintf("the snapshot at %d is complete", index)
	s.mu.Unlock()
	s.staging = nil // its new owner installs or closes it
	s.opts.Staged() // the Raft loop then calls HandOver
	return nil
}

// membersOf parses a manifest's membership, which is empty before a cluster's first seal.
func membersOf(encoded []byte) (raft.Membership, error) {
	if len(encoded) == 0 {
		return raft.Membership{}, nil
	}
	return raft.ParseMembership(encoded)
}

// Staged returns a complete, verified snapshot, at most once. A member that is rebuilding its state
// and has no Raft loop yet calls Staged directly. All other members use HandOver.
func (s *Copier) Staged() (raft.Snapshot, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.staged == nil || s.handed {
		return raft.Snapshot{}, false
	}
	s.handed = true
	return s.stagedAs, true
}

// HandOver passes the staged snapshot to Raft's Restore. If Raft rejects the snapshot, HandOver
// closes the snapshot and returns it, because no repair can start while a snapshot is staged. The
// Raft loop calls HandOver.
func (s *Copier) HandOver(restore func(raft.Snapshot) (taken bool, err error)) (unwanted *raft.Snapshot, err error) {
	snap, ok := s.Staged()
	if !ok {
		return nil, nil
	}
	if taken, err := restore(snap); taken || err != nil {
		return nil, err
	}
	s.mu.Lock()
	s.handed = false
	s.staged.Close()
	s.staged = nil
	s.mu.Unlock()
	wake(s.fetchWoken)
	return &snap, nil
}

// Claim records that Raft has accepted the staged snapshot. The Raft loop calls it.
func (s *Copier) Claim() {
	s.mu.Lock()
	s.claimed = true
	s.mu.Unlock()
}

// StagedProtected reports whether the staged snapshot is of a protected ledger. Only the caller of
// Install may call it.
func (s *Copier) StagedProtected() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.staged != nil && s.staged.Protected()
}

// Install makes a staged snapshot the state of the ledger. The apply loop calls it.
func (s *Copier) Install(snap raft.Snapshot) error {
	s.mu.Lock()
	staging, as := s.staged, s.stagedAs
	s.mu.Unlock()
	if staging == nil || as.Index != snap.Index || as.Term != snap.Term {
		return fmt.Errorf("install snapshot at %d of term %d: the snapshot is not staged", snap.Index, snap.Term)
	}
	if err := s.opts.Ledger.Install(staging); err != nil {
		return err
	}
	s.mu.Lock()
	s.staged, s.handed, s.claimed, s.installedIndex = nil, false, false, snap.Index
	s.mu.Unlock()
	s.metrics.installed.Inc()
	wake(s.fetchWoken)
	return nil
}

// Installed returns the index of the last snapshot that this process has installed.
func (s *Copier) Installed() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.installedIndex
}

// endStaged ends the goal once its snapshot has been installed or closed.
func (s *Copier) endStaged() bool {
	s.mu.Lock()
	over := s.staged == nil
	s.mu.Unlock()
	if over {
		s.reset()
	}
	return over
}
