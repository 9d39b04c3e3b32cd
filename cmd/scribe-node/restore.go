package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// restoreRetry is the time between attempts to read from an unavailable store.
	restoreRetry = time.Second
	// restoredTimeout limits reading the archive's identity when the node already has a ledger.
	restoredTimeout = time.Second
)

// prepareRestore configures a new directory to start from the archive's latest publication. It
// changes nothing in the store. If the directory is already initialized, prepareRestore only checks
// that it holds the same ledger. With discovery, the archive is read while the node looks for members.
func (p *process) prepareRestore(opts *node.Options) error {
	if p.config.Archive.RestoreFrom == "" {
		return nil
	}
	cluster, err := identity.ClusterOf(vfs.NewOS(), p.config.Node.DataDir)
	if err != nil {
		return err
	}
	if cluster != "" && p.tier == nil {
		return nil
	}
	if cluster != "" { // the archive is still the cold tier
		return checkRestored(vfs.NewOS(), p.config.Node.DataDir, p.tier.store)
	}
	if p.config.Seeks() {
		return nil
	}
	return p.accessArchive(func(ctx context.Context) (err error) {
		opts.Restore, err = node.ReadArchive(ctx, *opts)
		return err
	})
}

// commitRestore runs once a node has been cleared to bootstrap. If the node restores alone, it takes
// over the archive, so that no other cluster can publish there.
func (p *process) commitRestore(opts *node.Options) error {
	if opts.Restore == nil {
		return nil
	}
	if len(opts.Initial) <= 1 {
		err := p.accessArchive(func(ctx context.Context) (err error) {
			*opts, err = node.TakeArchive(ctx, *opts)
			return err
		})
		if err != nil {
			return err
		}
	}
	return p.rememberStore() // a restart must not mistake the backup for its own store
}

// accessArchive runs a step of a restore until it succeeds or fails permanently.
func (p *process) accessArchive(step func(context.Context) error) error {
	from := p.tier.store.Name()
	p.slot.setPlaceholder(startingPlaceholder("this node is starting: reading the archive in " + from))
	var refused *identity.RefusedError
	err := p.runInterruptible(func(ctx context.Context) error {
		return retryTemporary(ctx, step, func(err error) {
			p.logs.Warn("cannot read archive yet; retrying", "store", from, "problem", objstore.Describe(err))
		})
	})
	switch {
	case err == nil, errors.Is(err, errStop), errors.As(err, &refused):
		return err
	case errors.Is(err, archive.ErrNothingPublished):
		return fmt.Errorf("cannot restore from %s: nothing is published there; specify the bucket and prefix of a ledger", from)
	}
	return fmt.Errorf("cannot restore from %s: %s", from, objstore.Describe(err))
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

// retryTemporary repeats step while it returns a temporary store error. It calls retry whenever the
// error changes.
func retryTemporary(ctx context.Context, step func(context.Context) error, retry func(error)) error {
	told := ""
	for {
		err := step(ctx)
		if _, again := objstore.Temporary(err); !again {
			return err
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if text := objstore.Describe(err); text != told {
			told = text
			retry(err)
		}
		if err := sleepContext(ctx, restoreRetry); err != nil {
			return err
		}
	}
}

// fetchAll downloads every segment that exists only in the store. Meanwhile the node participates
// in the cluster but serves no requests. If segments are compacted during the download, the result
// of the compaction is fetched instead.
func (p *process) fetchAll(ctx context.Context) error {
	began := time.Now()
	if keys := p.node.LastAccess(); keys.Protected() {
		p.slot.awaitKeys(keys) // so that operators can see the progress
	}
	var at ledger.FetchProgress
	for {
		err := p.node.Ledger().FetchAll(ctx, 0, func(now ledger.FetchProgress) {
			at = now
			p.slot.setPlaceholder(&placeholder{code: condition.Starting, reason: fmt.Sprintf("this node is fetching its segments; %d of %d done, %d of %d MiB",
				now.SegmentsDone, now.Segments, now.BytesDone>>20, now.Bytes>>20)})
		})
		switch {
		case err == nil:
			p.logs.Info("fetched all segments", "segments", at.SegmentsDone, "bytes", at.BytesDone,
				"took", time.Since(began).Round(time.Millisecond))
			return nil
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.As(err, new(*vfs.CorruptError)), vfs.IsNoSpace(err), !errors.Is(err, objstore.ErrUnavailable):
			return fmt.Errorf("cannot fetch all segments: %w", err)
		}
		p.logs.Warn("cannot fetch segment yet; retrying", "problem", objstore.Describe(err))
		if err := sleepContext(ctx, restoreRetry); err != nil {
			return err
		}
	}
}
