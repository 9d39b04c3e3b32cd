package recovery

import (
	"errors"
	"fmt"
	"path"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/vfs"
)

// Unfence declares void the recovery or restore that has fenced a stopped member, and returns it.
// The member continues in its cluster when it starts, and the other members then do so too. confirm
// runs before anything is changed, and its error cancels the operation.
//
// Unfence returns nil if the member is not fenced. It returns *identity.RefusedError if a failover
// has fenced the member, and otherwise the errors of Prepare.
func Unfence(fsys vfs.FS, dir string, confirm func(*identity.Failover) error) (_ *identity.Failover, err error) {
	defer func() { nameDirectory(err, dir) }()
	// avoid creating a lock file in an unrelated directory
	if _, err := readIdentity(fsys, dir); err != nil {
		return nil, err
	}
	lock, err := fsys.Lock(path.Join(dir, identity.LockName))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	id, err := readIdentity(fsys, dir)
	if err != nil {
		return nil, err
	}
	fence := id.Fenced
	if fence == nil {
		return nil, nil
	}
	if !fence.IsRecovery {
		// The member has applied entries that its cluster may never have committed.
		return nil, &identity.RefusedError{Reason: "a failover has fenced this node, which cannot be undone; " +
			"use scribe region failback"}
	}
	if err := confirm(fence); err != nil {
		return nil, err
	}
	id.Fenced = nil
	id.AddVoidRecovery(fence.Cluster)
	if err := id.Write(fsys, dir); err != nil {
		return nil, fmt.Errorf("write identity: %w", err)
	}
	return fence, nil
}

func readIdentity(fsys vfs.FS, dir string) (*identity.Record, error) {
	id, err := identity.Read(fsys, dir)
	if err != nil {
		return id, err
	}
	if id == nil {
		return id, &identity.RefusedError{Reason: "not a data directory: it has no " + identity.FileName + " file"}
	}
	return id, nil
}
