package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// restoredTimeout limits reading the archive's identity when the node already has a ledger.
	restoredTimeout = time.Second
	// sweptTimeout limits finding out why an object is missing.
	sweptTimeout = time.Minute
	// maxRestoreAttempts limits the publications from which a restoring node tries to open.
	maxRestoreAttempts = 8
)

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

// restore fills the directory and opens the node, once that has been cleared to bootstrap. Both steps read
// the source, whose sweep can delete an object in the meantime.
func (p *Process) restore(opts *node.Options) error {
	source := opts.SourceTier().Store
	// Several initial members have agreed on one publication, so none can move to a newer one by itself.
	isAlone := len(opts.Initial) <= 1

	for attempt := 1; ; attempt++ {
		err := p.opts.Host.AccessArchive(func(ctx context.Context) error {
			if !isAlone {
				return archive.ExplainSwept(ctx, source, p.stageRestore(ctx, opts))
			}
			return p.stageNewest(ctx, opts)
		})
		if err != nil {
			return err
		}
		if err := p.store.remember(); err != nil { // a restart must not mistake the backup for its own store
			return err
		}

		err = explainSwept(source, p.open(attempt == 1))
		if !errors.Is(err, objstore.ErrSwept) {
			return err
		}
		if err := revertRestore(opts.FS, opts.Dir); err != nil {
			return err
		}
		if !isAlone || attempt == maxRestoreAttempts {
			return err
		}
		p.opts.Logger.Info("the archive has changed during the restore; continuing with its newest publication")
	}
}

// stageNewest reads the archive again, because the wait for the bootstrap may have been long, and stages it.
func (p *Process) stageNewest(ctx context.Context, opts *node.Options) error {
	return archive.Follow(ctx, opts.SourceTier().Store, func() (err error) {
		opts.Restore, err = node.ReadArchive(ctx, *opts)
		if err != nil {
			return err
		}
		return p.stageRestore(ctx, opts)
	})
}

// explainSwept is archive.ExplainSwept for an error of opening the node.
func explainSwept(source objstore.Store, err error) error {
	ctx, cancel := context.WithTimeout(context.Background(), sweptTimeout)
	defer cancel()
	return archive.ExplainSwept(ctx, source, err)
}

// revertRestore makes a directory new again after its first opening has failed. It holds no write, because
// stageRestore has found it without a ledger. IDENTITY goes first, so that a crash in between leaves a
// directory that is rejected, and not one that opens as an empty ledger.
func revertRestore(fsys vfs.FS, dir string) error {
	if err := fsys.Remove(path.Join(dir, identity.FileName)); err != nil {
		return err
	}
	if err := fsys.SyncDir(dir); err != nil {
		return err
	}

	tails, err := fsys.List(path.Join(dir, identity.SegmentDir))
	if err != nil {
		return err
	}
	for _, name := range tails {
		if err := fsys.Remove(path.Join(dir, identity.SegmentDir, name)); err != nil {
			return err
		}
	}
	return fsys.Remove(path.Join(dir, identity.ManifestName))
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
