package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// restoreRetry is the time between attempts to read from an unavailable store.
const restoreRetry = time.Second

// openRestoreSource opens the store of archive.restore_from without contacting it. It returns nil if
// that store is the cold tier.
func openRestoreSource(c config.Config) (objstore.Store, error) {
	if !c.Archive.RestoreCopies {
		return nil, nil
	}
	place, err := c.Tier.At(c.Archive.RestoreFrom)
	if err != nil {
		return nil, err
	}
	store, err := objopen.Store(place, objopen.Options{AwaitDir: true})
	if err != nil {
		return nil, &config.Error{Source: "configuration", Key: "archive.restore_from", Problem: err.Error()}
	}
	return store, nil
}

// AccessArchive implements lifecycle.Host.
func (p *process) AccessArchive(step func(context.Context) error) error {
	from := cmp.Or(p.restoreSource, p.tier.store).Name()
	p.slot.setPlaceholder(startingPlaceholder("this node is starting: reading the archive in " + from))
	err := p.runInterruptible(func(ctx context.Context) error {
		return retryTemporary(ctx, step, func(err error) {
			if own, ok := errors.AsType[*backup.SurvivorError](err); ok {
				p.logs.Warn("the restore waits for a store that may have newer erasures; if it is gone, configure a new one",
					"store", own.Store, "problem", objstore.Describe(err))
				return
			}
			p.logs.Warn("cannot read archive yet; retrying", "store", from, "problem", objstore.Describe(err))
		})
	})
	switch {
	case err == nil, errors.Is(err, errStop), errors.As(err, new(*identity.RefusedError)):
		return err
	case errors.Is(err, archive.ErrNothingPublished):
		return fmt.Errorf("cannot restore from %s: nothing is published there; specify the bucket and prefix of a ledger", from)
	case errors.Is(err, objstore.ErrNoBucket) && strings.HasPrefix(from, "dir:"):
		return fmt.Errorf("cannot restore from %s: the folder does not exist; mount it, or correct its path in --restore-from or tier.dir", from)
	}
	return fmt.Errorf("cannot restore from %s: %s", from, objstore.Describe(err))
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
		if err := backoff.Sleep(ctx, restoreRetry); err != nil {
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
		if err := backoff.Sleep(ctx, restoreRetry); err != nil {
			return err
		}
	}
}
