package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// restoredTimeout limits reading the archive's identity when the node already has a ledger.
const restoredTimeout = time.Second

// prepareRestore configures a new directory to start from the archive's latest publication. It
// changes nothing in the store. If the directory is already initialized, prepareRestore only checks
// that it holds the same ledger. With discovery, the archive is read while the node looks for members.
func (p *Process) prepareRestore(opts *node.Options) error {
	if p.opts.Config.Archive.RestoreFrom == "" {
		return nil
	}
	cluster, err := identity.ClusterOf(opts.FS, opts.Dir)
	if err != nil {
		return err
	}
	if cluster != "" && opts.Tier == nil {
		return nil
	}
	if cluster != "" { // the archive is still the cold tier
		return checkRestored(opts.FS, opts.Dir, opts.Tier.Store)
	}
	if p.opts.Config.Seeks() {
		return nil
	}
	return p.opts.Host.AccessArchive(func(ctx context.Context) (err error) {
		opts.Restore, err = node.ReadArchive(ctx, *opts)
		return err
	})
}

// commitRestore runs once a node has been cleared to bootstrap. If the node restores alone, it reads
// the archive again, because the wait may have been long.
func (p *Process) commitRestore(opts *node.Options) error {
	if opts.Restore == nil {
		return nil
	}
	if len(opts.Initial) <= 1 {
		err := p.opts.Host.AccessArchive(func(ctx context.Context) (err error) {
			opts.Restore, err = node.ReadArchive(ctx, *opts)
			return err
		})
		if err != nil {
			return err
		}
	}
	if err := p.stageKeys(opts); err != nil {
		return err
	}
	return p.store.remember() // a restart must not mistake the backup for its own store
}

// stageKeys copies the subject keys of the backup into the data directory, from which the node adds them
// to its key store.
func (p *Process) stageKeys(opts *node.Options) error {
	from := keybackup.Source{Place: p.opts.Config.Archive.RestoreKeysFrom, Open: p.opts.OpenKeys}
	return p.opts.Host.AccessArchive(func(ctx context.Context) error {
		staged, err := keybackup.Stage(ctx, opts.Tier.Store, opts.Restore, from, opts.FS, opts.Dir)
		if errors.Is(err, keybackup.ErrUnavailable) {
			return fmt.Errorf("%w; set archive.restore_keys_from to their location, or to %s", err, keybackup.None)
		}
		if problem := staged.Problem(); problem != "" {
			p.opts.Logger.Warn(problem)
		}
		return err
	})
}

// checkRestored rejects a data directory whose ledger differs from that of the archive to restore.
// Startup must not depend on the store, so the check passes if the archive's identity cannot be
// read.
func checkRestored(fsys vfs.FS, dir string, from objstore.Store) error {
	has, err := identity.Read(fsys, dir)
	if err != nil || has == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), restoredTimeout)
	defer cancel()
	id, err := archive.ReadIdentity(ctx, from)
	if err != nil || id.LedgerID == has.LedgerID() {
		return nil // an unreachable store must not prevent startup
	}
	return &identity.RefusedError{Dir: dir, Reason: fmt.Sprintf("it holds ledger %s, but %s is the archive of ledger %s; restore into an empty "+
		"directory, or unset archive.restore_from (--restore-from)", has.LedgerID(), from.Name(), id.LedgerID)}
}
