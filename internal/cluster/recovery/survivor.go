package recovery

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// A Survivor summarizes a stopped member's data directory.
type Survivor struct {
	Identity identity.Record
	RaftAddr string          // the address at which other members dial the node
	Members  raft.Membership // the last configuration, committed or not

	// The log's index range, last entry's term, current term and commit index.
	First, Last, LastTerm, Term, Commit uint64

	// Entries and Root describe the ledger with the whole log applied. Newest is the time of its
	// last entry.
	Entries uint64
	Root    merkle.Hash
	Newest  time.Time
	// Committed is the number of entries known to be committed.
	Committed uint64
	// Unread explains why only part of the log was applied: it needs a segment from the object
	// store. It is empty if all was applied.
	Unread string

	dialled   []raft.Member // the members, with the addresses that the node dials
	live      *liveRecords  // the log's current records
	fileBytes int64         // size of the last log file
	fromCopy  bool          // see Options.FromCopy
	// isKnownCopy indicates that the node has found its original running.
	isKnownCopy bool
	pulse       identity.Pulse // zero if it is unknown
}

func (s *Survivor) isCopy() bool { return s.fromCopy || s.isKnownCopy }

// loadSurvivor reads a directory without changing it. If it cannot be recovered, the error is
// *identity.RefusedError, *vfs.CorruptError or a file system error.
func loadSurvivor(fsys vfs.FS, dir string) (*Survivor, error) {
	s, err := readMetadata(fsys, dir)
	if err != nil {
		return nil, err
	}
	l, err := s.replayLog(fsys, dir, offlineStore{})
	if l != nil {
		_ = l.Close() // nothing was written
	}
	return s, err
}

// readMetadata is like loadSurvivor without the replay.
func readMetadata(fsys vfs.FS, dir string) (*Survivor, error) {
	id, err := readRecoverable(fsys, dir)
	if err != nil {
		return nil, err
	}
	if id.Instance == 0 { // created by a version without instance IDs
		id.Instance = identity.NewInstance(identity.SystemRand())
	}
	_ = id.ReadAgreed(fsys, dir) // not needed if the log has the membership
	s := &Survivor{Identity: *id}
	state, err := readSealed(fsys, dir)
	if err != nil {
		return nil, err
	}
	owner, err := id.LogOwner()
	if err != nil {
		return nil, err
	}
	live := &liveRecords{owner: owner}
	log, err := live.readLog(fsys, dir)
	if err != nil {
		return nil, err
	}
	if log.First > state.AppliedIndex+1 || log.Last < state.AppliedIndex {
		return nil, refusedError("the log has entries %d to %d, but the segments end at entry %d, so "+
			"they do not match; run scribe fsck for details", log.First, log.Last, state.AppliedIndex)
	}
	s.First, s.Last, s.Term, s.Commit = log.First, log.Last, log.Hard.Term, max(log.Hard.Commit, state.AppliedIndex)
	s.fileBytes = log.Files[len(log.Files)-1].Bytes
	s.LastTerm = state.AppliedTerm
	if s.Last > state.AppliedIndex {
		s.LastTerm, _ = log.Term(s.Last)
	}
	if state.LastTime > 0 {
		s.Newest = time.UnixMicro(state.LastTime).UTC()
	}
	if s.Members, err = lastConfiguration(id, state, live); err != nil {
		return nil, err
	}
	for _, m := range s.Members.Members {
		m = id.Recovered.Moved(m)
		s.dialled = append(s.dialled, m)
		if m.ID == id.NodeID {
			s.RaftAddr = m.RaftAddr
		}
	}
	s.live = live
	return s, nil
}

// ReadState returns the last configuration of a stopped member, committed or not, and the state in
// its manifest. It does not change the directory.
func ReadState(fsys vfs.FS, dir string, id *identity.Record) (raft.Membership, *manifest.State, error) {
	state, err := readSealed(fsys, dir)
	if err != nil {
		return raft.Membership{}, nil, err
	}
	live := new(liveRecords)
	if live.owner, err = id.LogOwner(); err == nil {
		_, err = live.readLog(fsys, dir)
	}
	if refusal, ok := errors.AsType[*identity.RefusedError](err); ok {
		refusal.Dir = dir
	}
	if err != nil {
		return raft.Membership{}, nil, err
	}
	members, err := lastConfiguration(id, state, live)
	return members, state, err
}

// readRecoverable returns a directory's identity, or an error if a recovery cannot start from it.
func readRecoverable(fsys vfs.FS, dir string) (*identity.Record, error) {
	names, err := fsys.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, refusedError("there is no such directory")
	}
	if err != nil {
		return nil, err
	}
	id, err := identity.Read(fsys, dir)
	has := func(name string) bool { return slices.Contains(names, name) }
	switch {
	case err != nil:
		return nil, err
	case id == nil && len(names) == 0:
		return nil, refusedError("the directory is empty")
	case id == nil && !has(identity.LogDir) && !has(identity.ManifestName):
		return nil, refusedError("not a data directory: it has no %s file", identity.FileName)
	case id == nil:
		return nil, refusedError("the %s file is missing; restore that first", identity.FileName)
	case has(identity.FailbackName):
		return nil, refusedError("the failback was interrupted; start the node to finish it")
	case !has(identity.LogDir):
		return nil, refusedError("the log directory %s is missing; recover another member", identity.LogDir)
	case has(identity.RebuildName):
		return nil, refusedError("the state is corrupt or has diverged, according to the file %s; recover another member, or restore the "+
			"ledger from its archive", identity.RebuildName)
	}
	if _, ok, err := ledger.ReadInstallation(fsys, dir); err != nil || ok {
		return nil, errors.Join(err, refusedError("the node was installing a snapshot; start the node to finish that, then stop it and recover it"))
	}
	return id, nil
}

// readSealed returns the manifest's state, which is empty if nothing was sealed yet.
func readSealed(fsys vfs.FS, dir string) (*manifest.State, error) {
	name := path.Join(dir, identity.ManifestName)
	b, err := vfs.ReadFile(fsys, name, ledger.MaxSnapshotBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return new(manifest.State), nil
	}
	if err != nil {
		return nil, err
	}
	state, err := manifest.Decode(b)
	if err != nil {
		return nil, &vfs.CorruptError{File: name, Reason: err.Error()}
	}
	return state, nil
}

// lastConfiguration returns the newest known configuration. It looks first in the log, where a
// configuration takes effect when it is appended. It falls back to the manifest, and then to the
// initial configuration.
func lastConfiguration(id *identity.Record, state *manifest.State, live *liveRecords) (raft.Membership, error) {
	switch {
	case len(live.members) > 0:
		return raft.ParseMembership(live.members[len(live.members)-1].Data)
	case len(state.Members) > 0:
		return raft.ParseMembership(state.Members)
	}
	return id.Membership()
}
