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

// Survivor is what the directory of a stopped member holds, as far as a recovery goes by it.
type Survivor struct {
	Identity identity.Record
	RaftAddr string          // at which the others dial the node
	Members  raft.Membership // the last configuration here, committed or not

	// The log: its entries, the term of the last one and the last term known, and what is known to be committed.
	First, Last, LastTerm, Term, Commit uint64

	// Entries and Root are those of the ledger with all of the log applied, Newest is when the last of them was written.
	Entries uint64
	Root    merkle.Hash
	Newest  time.Time
	// Committed is how many of the entries are known to be committed.
	Committed uint64
	// Unread is why the log could be applied in part only: it takes a segment from the object store. Empty: all is applied.
	Unread string

	dialled   []raft.Member // the members, at the addresses at which the node dials them
	live      *liveRecords  // which records of the log count
	fileBytes int64         // of the log's last file
	fromCopy  bool          // see Options.FromCopy
}

// look reads what a survivor's directory holds, and changes nothing in it. The error says why it cannot be recovered:
// *identity.RefusedError, *vfs.CorruptError, or the file system's.
func look(fsys vfs.FS, dir string) (*Survivor, error) {
	s, err := describe(fsys, dir)
	if err != nil {
		return nil, err
	}
	l, err := s.replay(fsys, dir)
	if l != nil {
		_ = l.Close() // it has written nothing
	}
	return s, err
}

// describe is look without what only a replay tells.
func describe(fsys vfs.FS, dir string) (*Survivor, error) {
	id, err := readRecoverable(fsys, dir)
	if err != nil {
		return nil, err
	}
	if id.Instance == 0 { // founded by a version that drew none
		id.Instance = identity.DrawInstance(identity.SystemRand())
	}
	_ = id.ReadAgreed(fsys, dir) // nothing needs it where the log says who the members are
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
	log, err := live.read(fsys, dir)
	if err != nil {
		return nil, err
	}
	if log.First > state.AppliedIndex+1 || log.Last < state.AppliedIndex {
		return nil, refused("its log has the entries %d to %d, and its segments end at entry %d: they do not belong together; scribe fsck "+
			"says more", log.First, log.Last, state.AppliedIndex)
	}
	s.First, s.Last, s.Term, s.Commit = log.First, log.Last, log.Hard.Term, max(log.Hard.Commit, state.AppliedIndex)
	s.fileBytes = log.Files[len(log.Files)-1].Bytes
	if s.LastTerm = state.AppliedTerm; s.Last > state.AppliedIndex {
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
		if s.dialled = append(s.dialled, m); m.ID == id.NodeID {
			s.RaftAddr = m.RaftAddr
		}
	}
	s.live = live
	return s, nil
}

// readRecoverable returns the identity of a directory that a recovery may begin with.
func readRecoverable(fsys vfs.FS, dir string) (*identity.Record, error) {
	names, err := fsys.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, refused("there is no such directory")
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
		return nil, refused("it is empty")
	case id == nil && !has(identity.LogDir) && !has(identity.ManifestName):
		return nil, refused("it is no data directory: it has no %s file", identity.FileName)
	case id == nil:
		return nil, refused("its %s file is missing; restore that first", identity.FileName)
	case has(identity.FailbackName):
		return nil, refused("its fail-back was cut short; start the node, which finishes that")
	case !has(identity.LogDir):
		return nil, refused("its log, the folder %s, is missing; recover another member", identity.LogDir)
	case has(identity.RebuildName):
		return nil, refused("its state is damaged or has diverged, as the file %s says; recover another member, or restore the "+
			"ledger from its archive", identity.RebuildName)
	}
	if _, ok, err := ledger.ReadInstallation(fsys, dir); err != nil || ok {
		return nil, errors.Join(err, refused("it was taking over another member's state; start the node, which finishes that, stop it, and "+
			"recover it then"))
	}
	return id, nil
}

// readSealed returns what the manifest holds; the empty state when nothing was sealed yet.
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

// lastConfiguration returns the last configuration that a directory knows: in the log, which counts from when it is appended, in the
// manifest, or that of the founders.
func lastConfiguration(id *identity.Record, state *manifest.State, live *liveRecords) (raft.Membership, error) {
	switch {
	case len(live.members) > 0:
		return raft.ParseMembership(live.members[len(live.members)-1].Data)
	case len(state.Members) > 0:
		return raft.ParseMembership(state.Members)
	}
	return id.Membership()
}
