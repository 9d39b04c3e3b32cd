package main

import (
	"errors"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/storage/diskspace"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// coldTier is the process's object store and its range reader. It is kept when the node is
// reopened, and closed last.
type coldTier struct {
	store  objstore.Store
	former objstore.Store // the private store that store has replaced; may be nil
	ranges *objstore.Ranges
	cache  *objstore.RangeCache // may be nil
	lock   io.Closer            // locks the cache directory; nil without a cache
	// disk is the data directory's file system. The cache and the node share it, because they share
	// any quota.
	disk *diskspace.Meter

	jobs     condition.Jobs
	isClosed atomic.Bool
}

var errLimitWithoutStore = &config.Error{Source: "configuration", Key: "tier.policy.max_local_bytes",
	Problem: "has no effect, because this cluster member has no cold tier to evict segments to; configure a " +
		"store that all members can reach with tier.dir or tier.s3, or remove the setting"}

// checkLocalLimit predicts for --check-config whether openTier would return errLimitWithoutStore.
func checkLocalLimit(c config.Config) error {
	if c.Tier.Policy.MaxLocalBytes == 0 || !c.Tier.Private() || wiring.CanUsePrivateStore(vfs.NewOS(), c) {
		return nil
	}

	// At its start, the node can take a store from its data directory or from a restore.
	_, err := os.Stat(filepath.Join(c.Node.DataDir, identity.StoreName))
	mayFindStore := err == nil || c.Archive.RestoreFrom != ""
	if mayFindStore {
		return nil
	}
	return errLimitWithoutStore
}

// openTier opens the configured store without contacting it, or returns nil if there is none. Store
// problems surface later and affect only the data in the store.
func openTier(c config.Config, logger *slog.Logger, registry prometheus.Registerer) (*coldTier, error) {
	if c.Tier.Private() && !wiring.CanUsePrivateStore(vfs.NewOS(), c) {
		if c.Tier.Policy.MaxLocalBytes > 0 {
			return nil, errLimitWithoutStore
		}
		logger.Info("this cluster member has no cold tier: configure a store that all members can reach with " +
			"tier.backend, tier.dir or tier.s3")
		return nil, nil
	}
	store, err := objopen.Store(c.Tier, objopen.Options{DataDir: c.Node.DataDir,
		// an archive's directory must already exist
		AwaitDir: c.Archive.ReadOnly || (c.Archive.RestoreFrom != "" && !c.Archive.RestoreCopies)})
	if err != nil {
		return nil, &config.Error{Source: "configuration", Key: "tier." + c.Tier.Backend, Problem: err.Error()}
	}
	if store == nil {
		return nil, nil
	}
	t := &coldTier{store: store, former: openFormerStore(c)}
	t.disk = diskspace.NewMeter(vfs.NewOS(), diskspace.Options{Dir: c.Node.DataDir, Skip: node.UnmeteredDirs(),
		Reclaim: func() { t.cache.Trim() }, Logger: logger})
	if c.Tier.CacheBytes > 0 {
		if err := t.openCache(c, logger, registry); err != nil {
			t.jobs.RecordFinal(condition.Job{Goal: "open the disk cache of evicted segments until the next start"}, "", err)
			logger.Warn("cannot open range cache; object store reads are not cached on disk", "error", err)
		}
	}
	if t.former != nil {
		store = objstore.Fallback{Store: store, Former: t.former}
	}
	if c.Archive.ReadOnly {
		store = archive.NewLiveStore(store)
	}
	t.ranges = wiring.NewRanges(c, store, t.cache, registry)
	return t, nil
}

// openFormerStore returns the store in the data directory if another store has replaced it, or nil.
// It may have the only copy of the segments that the node has evicted.
func openFormerStore(c config.Config) objstore.Store {
	if c.Tier.Private() || c.Archive.ReadOnly {
		return nil
	}
	former, err := objstore.NewDir(vfs.NewOS(), config.ColdDir(c.Node.DataDir), objstore.DirOptions{Existing: true})
	if err != nil {
		return nil // the node reports any segments that it then lacks
	}
	return former
}

// openCache opens the range cache. The cache has its own lock because it is opened before the node
// locks the data directory, which another process may be using.
func (t *coldTier) openCache(c config.Config, logger *slog.Logger, registry prometheus.Registerer) error {
	dir, fsys := filepath.Join(c.Node.DataDir, "cache"), t.disk
	if err := fsys.MkdirAll(dir); err != nil {
		return err
	}
	lock, err := fsys.Lock(filepath.Join(dir, "LOCK"))
	if err != nil {
		return err
	}
	size := cacheSize(c, fsys)
	limit := func() int64 {
		if c.Archive.ReadOnly {
			fsys.Refresh(false) // An archive reader has no node that would do so.
		}
		if !fsys.IsLimited() {
			return math.MaxInt64
		}
		return cacheSize(c, fsys)
	}
	cache, err := objstore.OpenRangeCache(objstore.RangeCacheOptions{FS: fsys, Dir: dir, MaxBytes: size, LimitBytes: limit,
		ReserveBytes: func() int64 { return cacheReserve(c, fsys) }, Logger: logger, Registerer: registry})
	if err != nil {
		return errors.Join(err, lock.Close())
	}
	t.cache, t.lock = cache, lock
	return nil
}

// cacheSize returns the size of the range cache. On a member with a watermark, the default is at most
// a twentieth of the disk, or the cache would take all the space that evictions free.
func cacheSize(c config.Config, fsys vfs.FS) int64 {
	isDefault := c.Tier.CacheBytes == config.Default().Tier.CacheBytes
	if !isDefault || !c.Tier.Policy.Watermark || c.Archive.ReadOnly {
		return c.Tier.CacheBytes
	}
	space, err := fsys.Space(c.Node.DataDir)
	if err != nil {
		return c.Tier.CacheBytes
	}
	return min(c.Tier.CacheBytes, int64(space.Total/20))
}

// cacheReserve returns the disk space that the cache leaves free: twice the node's own reserve plus
// space for the memtables, so that the cache never causes a write to be rejected.
func cacheReserve(c config.Config, fsys vfs.FS) int64 {
	reserve := c.Storage.DiskReserveBytes
	if reserve == 0 {
		if space, err := fsys.Space(c.Node.DataDir); err == nil {
			reserve = int64(min(space.Total/100, 1<<30))
		}
		reserve = max(reserve, 16<<20+c.Storage.WALFileBytes)
	}
	return 2*reserve + 4*c.Storage.SealBytes
}

// options converts the configuration to tier.Options.
func (t *coldTier) options(c config.Config) *tier.Options {
	if t == nil {
		return nil
	}
	o := wiring.TierOptions(c, t.store, t.ranges)
	o.Former = t.former
	return o
}

// close cancels outstanding reads and closes the cache and the store. The node must be closed
// first.
func (t *coldTier) close() error {
	if t == nil {
		return nil
	}
	t.isClosed.Store(true)
	err := errors.Join(t.ranges.Close(), t.cache.Close())
	if t.lock != nil {
		err = errors.Join(err, t.lock.Close())
	}
	return errors.Join(err, objopen.Close(t.store), objopen.Close(t.former))
}
