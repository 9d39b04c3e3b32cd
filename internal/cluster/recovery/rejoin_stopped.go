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

// StoredLedger is a tail that no node serves.
type StoredLedger struct {
	Source TailSource
	From   *uint64 // where the tail is known to begin; nil for a member that has not learnt of a fail-over
	Close  func() error
}

// OpenStoredLedger opens the file of a tail, or the data directory of a stopped member, which stays locked until Close. present is the
// cluster that has gone on, if that is known. Only a member of it gives the tail that it saved when it returned: any other has been
// lost again since, and gives its own history.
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
		return nil, fmt.Errorf("it is no data directory: it has no %s file", identity.FileName)
	}
	switch _, err := fsys.Stat(path.Join(name, identity.FailbackName)); {
	case id.Fenced != nil && err == nil:
		return OpenStoredLedger(fsys, savedName(name, id.ClusterID), present)
	case id.ClusterID == present && id.Failover != nil:
		if saved, err := OpenStoredLedger(fsys, savedName(name, id.Failover.Former), present); err == nil {
			return saved, nil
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
	var h history
	if h.Survivor, h.ledger, err = Replay(fsys, dir); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	s := &StoredLedger{Source: h.open, Close: func() error { return errors.Join(h.ledger.Close(), lock.Close()) }}
	if id.Fenced != nil {
		s.From = &id.Fenced.Size
	}
	return s, nil
}
