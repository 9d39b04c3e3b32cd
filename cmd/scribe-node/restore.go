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
	// restoreRetry is the wait between two tries to read an archive whose store is away.
	restoreRetry = time.Second
	// restoredTimeout is how long a store has to say whose archive it is to a node that has a ledger already.
	restoredTimeout = time.Second
)

// prepareRestore has the options say what a new directory begins with: what the archive has published last, which no other
// cluster adds to from then on. It leaves a directory that has an identity alone, and refuses one of another ledger.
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
	if cluster != "" { // it is the cold tier all the same
		return checkRestored(vfs.NewOS(), p.config.Node.DataDir, p.tier.store)
	}
	from := p.tier.store.Name()
	p.slot.empty(starting("this node reads the archive in " + from))
	var refused *identity.RefusedError
	err = p.during(func(ctx context.Context) error {
		return takeArchive(ctx, opts, func(err error) {
			p.logs.Warn("the archive cannot be read yet, trying again", "store", from, "problem", objstore.Trouble(err))
		})
	})
	switch {
	case err == nil: // whoever starts it again must not take the backup for its own
		return p.rememberStore()
	case errors.Is(err, errStop), errors.As(err, &refused):
		return err
	case errors.Is(err, archive.ErrNothingPublished):
		return fmt.Errorf("cannot restore from %s: nothing is published there; name the bucket and the prefix of a ledger", from)
	}
	return fmt.Errorf("cannot restore from %s: %s", from, objstore.Trouble(err))
}

// checkRestored refuses a data directory that holds another ledger than the archive which it is to be restored from. A start must
// not depend on the store, so one that does not say whose archive it is passes.
func checkRestored(fsys vfs.FS, dir string, from objstore.Store) error {
	has, err := identity.Read(fsys, dir)
	if err != nil || has == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), restoredTimeout)
	defer cancel()
	id, err := archive.ReadIdentity(ctx, from)
	if err != nil || id.LedgerID == has.LedgerID() {
		return nil //nolint:nilerr // a store that is away is no reason not to start
	}
	return &identity.RefusedError{Dir: dir, Reason: fmt.Sprintf("it holds ledger %s, and %s is the archive of ledger %s; restore into an "+
		"empty directory, or leave archive.restore_from (--restore-from) out", has.LedgerID(), from.Name(), id.LedgerID)}
}

// takeArchive reads and takes over what is published last, as often as it takes while the store is away only for a time;
// retry is told why, once for each reason.
func takeArchive(ctx context.Context, opts *node.Options, retry func(error)) (err error) {
	told := ""
	for {
		*opts, err = node.TakeArchive(ctx, *opts)
		if _, again := objstore.Temporary(err); !again {
			return err
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if text := objstore.Trouble(err); text != told {
			told = text
			retry(err)
		}
		if err := pause(ctx, restoreRetry); err != nil {
			return err
		}
	}
}

// fetchAll brings every segment that is in the store only to this disk. The node takes part in its cluster meanwhile, and
// serves nobody. Segments that are merged on the way come as the merged one.
func (p *process) fetchAll(ctx context.Context) error {
	began := time.Now()
	var at ledger.FetchProgress
	for {
		err := p.node.Ledger().FetchAll(ctx, 0, func(now ledger.FetchProgress) {
			at = now
			p.slot.empty(&absent{code: condition.Starting, why: fmt.Sprintf("this node is fetching its segments; %d of %d are here, %d of %d MiB",
				now.SegmentsDone, now.Segments, now.BytesDone>>20, now.Bytes>>20)})
		})
		switch {
		case err == nil:
			p.logs.Info("every segment is fetched", "segments", at.SegmentsDone, "bytes", at.BytesDone,
				"took", time.Since(began).Round(time.Millisecond))
			return nil
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.As(err, new(*vfs.CorruptError)), vfs.IsNoSpace(err), !errors.Is(err, objstore.ErrUnavailable):
			return fmt.Errorf("cannot fetch every segment: %w", err)
		}
		p.logs.Warn("a segment cannot be fetched yet, trying again", "problem", objstore.Trouble(err))
		if err := pause(ctx, restoreRetry); err != nil {
			return err
		}
	}
}
