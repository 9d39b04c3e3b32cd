package recovery

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// replayBatch is how many entries are applied at a time.
const replayBatch = 512

// Replay returns a member's ledger with all of its log applied, committed or not, and changes nothing in the directory. The caller
// has locked the directory, and closes the ledger.
func Replay(fsys vfs.FS, dir string) (*Survivor, *ledger.Ledger, error) {
	s, err := describe(fsys, dir)
	if refusal, ok := errors.AsType[*identity.RefusedError](err); ok {
		refusal.Dir = dir
	}
	if err != nil {
		return nil, nil, err
	}
	l, err := s.replay(fsys, dir)
	if err == nil && s.Unread != "" {
		err = errors.New("the log cannot be applied: " + s.Unread + "; ask the running node while it reaches the store")
	}
	if err != nil && l != nil {
		return nil, nil, errors.Join(err, l.Close())
	}
	return s, l, err
}

// replay computes the ledger with all of the log applied, as the node would after a recovery, in memory. So it is known before
// anything is changed that the log can be applied. The caller closes a ledger that is not nil, also after an error.
func (s *Survivor) replay(fsys vfs.FS, dir string) (*ledger.Ledger, error) {
	l, err := ledger.Open(ledger.Options{FS: unchanged{fsys}, Dir: dir, ClusterID: s.Identity.LedgerID(), Origin: s.Identity.Origin, Cold: unasked{}, Manual: true})
	if isCold(err) || errors.Is(err, errUnchanged) || errors.Is(err, errUnasked) {
		s.Unread = "a segment's meta tail is in the object store alone"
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
	err = live.visit(fsys, dir, func(r *wal.Record) error {
		n := ordinal
		ordinal++
		if r.Index <= applied || !live.counts(r.Index, n) || r.Kind != raft.EntryNormal {
			return nil
		}
		if r.Index > s.Commit && len(commands) > 0 && commands[0].Index <= s.Commit {
			if err := apply(); err != nil {
				return err
			}
		}
		data := append([]byte(nil), r.Data...) // the ledger keeps it, and r.Data is valid during this call only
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
	if isCold(err) {
		s.Unread, err = "a write in it depends on a segment that is in the object store alone", nil
	}
	s.Entries, s.Root = l.Root()
	return l, err
}

// isCold says that an error is about the object store, not about the directory.
func isCold(err error) bool { return errors.As(err, new(*ledger.ColdError)) }

// unchanged is a file system for a ledger that is opened to be read only. What an opening ledger removes, makes or syncs as a
// matter of course is ignored; everything else that would change a file fails.
type unchanged struct{ vfs.FS }

var errUnchanged = errors.New("nothing is written while a directory is only looked at")

func (unchanged) Create(string) (vfs.File, error) { return nil, errUnchanged }
func (unchanged) OpenRW(string) (vfs.File, error) { return nil, errUnchanged }
func (unchanged) Rename(string, string) error     { return errUnchanged }
func (unchanged) Link(string, string) error       { return errUnchanged }
func (unchanged) Remove(string) error             { return nil }
func (unchanged) MkdirAll(string) error           { return nil }
func (unchanged) SyncDir(string) error            { return nil }

// unasked stands for the object store, whose address and keys a recovery does not have. Every read of it fails.
type unasked struct{}

var errUnasked = errors.New("the object store is not asked while a directory is only looked at")

func (unasked) Open(o manifest.Object, _ io.ReaderAt) (segfile.Source, error) {
	return unaskedObject{o}, nil
}

func (unasked) Fetch(context.Context, manifest.Object, uint64, uint64) (io.ReadCloser, error) {
	return nil, errUnasked
}

type unaskedObject struct{ manifest.Object }

func (unaskedObject) ReadAt([]byte, int64) (int, error) { return 0, errUnasked }
func (o unaskedObject) Size() int64                     { return int64(o.Bytes) }
func (o unaskedObject) Name() string                    { return "object " + o.Object.Name }
