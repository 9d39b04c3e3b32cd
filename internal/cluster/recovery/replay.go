package recovery

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// replayBatch is the number of entries applied at a time.
const replayBatch = 512

// Replay returns a member's ledger with its whole log applied, committed or not, without changing
// the directory. The caller must hold the directory's lock and close the ledger.
func Replay(fsys vfs.FS, dir string) (*Survivor, *ledger.Ledger, error) {
	return replayWith(fsys, dir, offlineStore{})
}

// replayWith is Replay with a source of evicted segments.
func replayWith(fsys vfs.FS, dir string, cold ledger.Cold) (*Survivor, *ledger.Ledger, error) {
	s, err := readMetadata(fsys, dir)
	if err != nil {
		nameDirectory(err, dir)
		return nil, nil, err
	}
	l, err := s.replayLog(fsys, dir, cold)
	if err == nil && s.Unread != "" {
		err = errors.New("the log cannot be applied: " + s.Unread + "; query the running node while it can reach the store")
	}
	if err != nil && l != nil {
		return nil, nil, errors.Join(err, l.Close())
	}
	return s, l, err
}

// replayLog applies the whole log in memory, as the node would after a recovery, to prove that the
// log can be applied before anything is changed. The caller must close a non-nil ledger, even after
// an error.
func (s *Survivor) replayLog(fsys vfs.FS, dir string, cold ledger.Cold) (*ledger.Ledger, error) {
	l, err := ledger.Open(ledger.Options{FS: readOnlyFS{fsys}, Dir: dir, ClusterID: s.Identity.LedgerID(), Origin: s.Identity.Origin, Cold: cold, Manual: true})
	if isCold(err) || errors.Is(err, errReadOnly) || errors.Is(err, errStoreOffline) {
		// Open needed the object store, or a write to the directory, which is read-only here.
		// Neither shows that the directory is corrupt, so the replay is skipped instead of failing.
		s.Unread = "a segment's meta tail is only in the object store"
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	live, applied := s.live, l.AppliedIndex()
	s.Committed = l.NextSeq()
	var commands []ledger.Committed
	apply := func() error {
		_, err := l.ApplyBatch(commands, nil)
		if n := len(commands); n > 0 && commands[n-1].Index <= s.Commit {
			s.Committed = l.NextSeq()
		}
		commands = commands[:0]
		return err
	}

	ordinal := 0
	err = live.visitEntries(fsys, dir, func(r *wal.Record) error {
		n := ordinal
		ordinal++
		// Skip what the segments hold, what a later record has overwritten, and what is no command.
		if r.Index <= applied || !live.isLive(r.Index, n) || r.Kind != raft.EntryNormal {
			return nil
		}

		// End the batch at the commit index, so that s.Committed counts only committed entries.
		if r.Index > s.Commit && len(commands) > 0 && commands[0].Index <= s.Commit {
			if err := apply(); err != nil {
				return err
			}
		}

		// the ledger retains data, and r.Data is valid only during this call
		data := append([]byte(nil), r.Data...)
		if info, err := command.Describe(data); err == nil && len(info.Ops) > 0 {
			s.Newest = time.UnixMicro(info.Time).UTC()
		}
		commands = append(commands, ledger.Committed{Index: r.Index, Term: r.Term, Data: data})
		if len(commands) < replayBatch {
			return nil
		}
		return apply()
	})

	if err == nil {
		err = apply()
	}
	// A write that needs the object store does not show that the log is corrupt. The replay is
	// reported as incomplete instead of failing.
	if isCold(err) {
		s.Unread, err = "a write in the log depends on a segment that is only in the object store", nil
	}

	s.Entries, s.Root = l.Root()
	return l, err
}

// isCold reports whether err concerns the object store instead of the directory.
func isCold(err error) bool { return errors.As(err, new(*ledger.ColdError)) }

// readOnlyFS is a file system for inspecting a ledger. It ignores the routine removals, mkdirs and
// syncs of opening a ledger, and fails all other writes.
type readOnlyFS struct{ vfs.FS }

var errReadOnly = errors.New("the directory is opened read-only")

func (readOnlyFS) Create(string) (vfs.File, error) { return nil, errReadOnly }
func (readOnlyFS) OpenRW(string) (vfs.File, error) { return nil, errReadOnly }
func (readOnlyFS) Rename(string, string) error     { return errReadOnly }
func (readOnlyFS) Link(string, string) error       { return errReadOnly }
func (readOnlyFS) Remove(string) error             { return nil }
func (readOnlyFS) MkdirAll(string) error           { return nil }
func (readOnlyFS) SyncDir(string) error            { return nil }

// offlineStore replaces the object store, for which a recovery has no address or credentials. Every
// read fails, except of a meta tail that is on the disk.
type offlineStore struct{}

var errStoreOffline = errors.New("the object store is not available during offline inspection")

func (offlineStore) Open(o manifest.Object, meta io.ReaderAt) (segfile.Source, error) {
	return offlineObject{o, meta}, nil
}

func (offlineStore) Fetch(context.Context, manifest.Object, uint64, uint64) (io.ReadCloser, error) {
	return nil, errStoreOffline
}

type offlineObject struct {
	manifest.Object
	meta io.ReaderAt // nil if the disk lacks the meta tail
}

func (o offlineObject) ReadAt(p []byte, off int64) (int, error) {
	if o.meta == nil || off < int64(o.MetaOffset) {
		return 0, errStoreOffline
	}
	return o.meta.ReadAt(p, off-int64(o.MetaOffset))
}

func (o offlineObject) Size() int64  { return int64(o.Bytes) }
func (o offlineObject) Name() string { return "object " + o.Object.Name }
