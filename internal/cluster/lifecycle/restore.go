package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/admin/backup"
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
	if cluster != "" && (opts.Tier == nil || opts.RestoreSource != nil) { // the node no longer reads the source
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

// commitRestore runs once a node has been cleared to bootstrap.
func (p *Process) commitRestore(opts *node.Options) error {
	if opts.Restore == nil {
		return nil
	}

	source := opts.SourceTier().Store
	err := p.opts.Host.AccessArchive(func(ctx context.Context) error {
		if len(opts.Initial) > 1 {
			// The initial members have agreed on this publication, so none can move to a newer one by itself.
			return archive.ExplainSwept(ctx, source, p.stageRestore(ctx, opts))
		}

		// A node that restores alone reads the archive again, because the wait may have been long.
		return archive.Follow(ctx, source, func() (err error) {
			opts.Restore, err = node.ReadArchive(ctx, *opts)
			if err != nil {
				return err
			}
			return p.stageRestore(ctx, opts)
		})
	})
	if err != nil {
		return err
	}
	return p.store.remember() // a restart must not mistake the backup for its own store
}

// stageRestore prepares the data directory as scribe restore does. The segments stay in the source if
// that is the node's cold tier.
func (p *Process) stageRestore(ctx context.Context, opts *node.Options) error {
	staging := backup.RestoreOptions{FS: opts.FS, Dir: opts.Dir, Archive: opts.Tier.Store, LeavesSegments: opts.RestoreSource == nil,
		Keys:     keybackup.Source{Place: p.opts.Config.Archive.RestoreKeysFrom, Open: p.opts.OpenKeys, UsesSurvivor: true},
		OnStaged: func(r *backup.Restored) { p.logStaged(r, opts.Tier.Store) }}
	// A node that restores its own archive starts without the key store, which keeps its erasures. One
	// that copies a backup could otherwise revive the values that its archive has since erased.
	staging.NeedsSurvivors = opts.RestoreSource != nil
	if k := opts.KeyStore; k != nil && !k.IsPrivate {
		staging.KeyStore = k.Objects
	}

	restored, err := backup.Stage(ctx, opts.SourceTier().Store, opts.Restore, staging)
	if errors.Is(err, keybackup.ErrUnavailable) {
		return fmt.Errorf("%w; set archive.restore_keys_from to their location, or to %s", err, keybackup.None)
	}
	if err != nil {
		return err
	}
	opts.RestoredBackup = restored.Backup
	return nil
}

// logStaged reports what the restore lacks, and what the ledger's own stores know beyond its source.
func (p *Process) logStaged(r *backup.Restored, ownArchive objstore.Store) {
	log := p.opts.Logger
	for _, problem := range r.Problems {
		log.Warn("cannot examine a store for the restore", "problem", problem)
	}
	if r.NewerEntries > 0 {
		log.Warn("the archive has entries that the restore lacks; to keep them, empty the data directories and restore the archive instead",
			"archive", ownArchive.Name(), "newer_entries", r.NewerEntries)
	}
	if r.Keys.Erased > 0 {
		log.Info("leaving out subject keys that were erased since the backup", "erased_keys", r.Keys.Erased)
	}
	if problem := r.Keys.Problem(); problem != "" {
		log.Warn(problem)
	}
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
