package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/vfs"
)

// StoredLedger is a tail source that needs no running node.
type StoredLedger struct {
	Source TailSource
	From   *uint64 // the tail's known start; nil if the member has not learned of a failover
	Close  func() error
}

// OpenStoredLedger opens a tail file or a stopped member's data directory, which stays locked until
// Close. present is the surviving cluster, if known. A directory that belongs to that cluster
// yields the tail that it saved when it rejoined. A directory of any other cluster yields its own
// history. If that directory had rejoined earlier, it has been lost again since.
func OpenStoredLedger(fsys vfs.FS, name, present string) (*StoredLedger, error) {
	info, err := fsys.Stat(name)
	if err != nil {
		return nil, err
	}
	if !info.IsDir {
		return &StoredLedger{From: new(uint64), Close: func() error { return nil },
			Source: func(context.Context, uint64) (io.ReadCloser, error) { return openFile(fsys, name) }}, nil
	}
	id, err := identity.Read(fsys, name)
	if err != nil {
		return nil, err
	}
	if id == nil {
		return nil, fmt.Errorf("not a data directory: it has no %s file", identity.FileName)
	}
	switch _, err := fsys.Stat(path.Join(name, identity.FailbackName)); {
	case id.Fenced != nil && err == nil:
		return OpenStoredLedger(fsys, savedName(name, id.ClusterID), present)
	case id.ClusterID == present && id.Failover != nil:
		for _, f := range append([]*identity.Failover{id.Failover}, id.EarlierFailovers...) {
			if saved, err := OpenStoredLedger(fsys, savedName(name, f.Former), present); err == nil {
				return saved, nil
			}
		}
	}
	return openStopped(fsys, name, id)
}

func openStopped(fsys vfs.FS, dir string, id *identity.Record) (*StoredLedger, error) {
	lock, err := fsys.Lock(path.Join(dir, identity.LockName))
	if errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("%w; stop its node, or give that node's URL", err)
	}
	if err != nil {
		return nil, err
	}
	h := history{fs: fsys, dir: dir}
	if h.Survivor, h.ledger, err = Replay(fsys, dir); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	s := &StoredLedger{Source: h.openTail, Close: func() error { return errors.Join(h.ledger.Close(), lock.Close()) }}
	if id.Fenced != nil && !id.Fenced.IsRestore() {
		s.From = &id.Fenced.Size
	}
	return s, nil
}
