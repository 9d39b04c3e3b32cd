package main

import (
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"path/filepath"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// coldTier is the process's object store and its range reader. It is kept when the node is
// reopened, and closed last.
type coldTier struct {
	store  objstore.Store
	ranges *objstore.Ranges
	cache  *objstore.RangeCache // may be nil
	lock   io.Closer            // locks the cache directory; nil without a cache

	backup, moved bool   // see tier.Options
	claimed       func() // nil if no data directory records the store

	mu    sync.Mutex // guards claim and the storeName file
	claim tier.Claim
}

func (t *coldTier) setClaim(c tier.Claim) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.claim = c
}

func (t *coldTier) currentClaim() tier.Claim {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.claim
}

// openTier opens the configured store without contacting it, or returns nil if there is none. Store
// problems surface later and affect only the data in the store.
func openTier(c config.Config, logger *slog.Logger, registry prometheus.Registerer) (*coldTier, error) {
	if c.Tier.Private() && !canUsePrivateStore(c) {
		logger.Info("this cluster member has no cold tier: configure a store that all members can reach with " +
			"tier.backend, tier.dir or tier.s3")
		return nil, nil
	}
	store, err := objopen.Store(c.Tier, objopen.Options{DataDir: c.Node.DataDir,
		// an archive's directory must already exist
		AwaitDir: c.Archive.ReadOnly || c.Archive.RestoreFrom != ""})
	if err != nil {
		return nil, &config.Error{Source: "configuration", Key: "tier." + c.Tier.Backend, Problem: err.Error()}
	}
	if store == nil {
		return nil, nil
	}
	t := &coldTier{store: store, claim: tier.ClaimNew}
	if c.Tier.CacheBytes > 0 {
		if err := t.openCache(c, logger, registry); err != nil {
			logger.Warn("cannot open range cache; object store reads are not cached on disk", "error", err)
		}
	}
	t.ranges = objstore.NewRanges(store, objstore.RangesOptions{Deadline: c.Tier.ReadTimeout, Cache: t.cache, Registerer: registry,
		AheadBytes: c.Memory.Scale(objstore.ReadAheadBytes)})
	return t, nil
}

// canUsePrivateStore reports whether the node may keep its cold tier inside its data directory. The
// node must have bootstrapped the ledger alone. Package node handles members that join later. A
// node that already has a private store keeps it, because the store may hold the only copy of some
// segments.
func canUsePrivateStore(c config.Config) bool {
	fsys := vfs.NewOS()
	if _, err := fsys.Stat(objopen.ColdDir(c.Node.DataDir)); !errors.Is(err, fs.ErrNotExist) {
		return true
	}
	if id, err := identity.Read(fsys, c.Node.DataDir); err == nil && id != nil {
		return len(id.Founding) == 1
	} // identity errors surface when the node is opened
	return len(c.Cluster.Initial) <= 1 && c.Cluster.Join == "" && !c.Seeks()
}

// openCache opens the range cache. The cache has its own lock because it is opened before the node
// locks the data directory, which another process may be using.
func (t *coldTier) openCache(c config.Config, logger *slog.Logger, registry prometheus.Registerer) error {
	dir, fsys := filepath.Join(c.Node.DataDir, "cache"), vfs.NewOS()
	if err := fsys.MkdirAll(dir); err != nil {
		return err
	}
	lock, err := fsys.Lock(filepath.Join(dir, "LOCK"))
	if err != nil {
		return err
	}
	cache, err := objstore.OpenRangeCache(objstore.RangeCacheOptions{FS: fsys, Dir: dir, MaxBytes: c.Tier.CacheBytes,
		ReserveBytes: func() int64 { return cacheReserve(c, fsys) }, Logger: logger, Registerer: registry})
	if err != nil {
		return errors.Join(err, lock.Close())
	}
	t.cache, t.lock = cache, lock
	return nil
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
	o := &tier.Options{Store: t.store, Ranges: t.ranges, Private: c.Tier.Private(), Backup: t.backup, Moved: t.moved, MinAge: c.Tier.Policy.MinAge,
		MaxLocalBytes: c.Tier.Policy.MaxLocalBytes, Interval: c.Tier.Policy.Interval, DeleteAfter: c.Tier.Policy.DeleteAfter,
		UploadBytesPerSecond: c.Tier.UploadBytesPerSecond, Uploads: c.Tier.Uploads,
		FetchReads: orNone(c.Tier.Policy.FetchReads), LockWanted: c.Tier.Backend == "s3" && c.Tier.S3.ObjectLock}
	if t.claimed != nil {
		o.Claim, o.Claimed = t.currentClaim, t.claimed
	}
	if prefixes, named := c.Regions.Kept(c.Node.Region); named {
		o.Region = &tier.RegionRule{Prefixes: prefixes}
	}
	for _, prefix := range c.Tier.Policy.Pins {
		o.Pins = append(o.Pins, []byte(prefix))
	}
	return o
}

// close cancels outstanding reads and closes the cache and the store. The node must be closed
// first.
func (t *coldTier) close() error {
	if t == nil {
		return nil
	}
	err := errors.Join(t.ranges.Close(), t.cache.Close())
	if t.lock != nil {
		err = errors.Join(err, t.lock.Close())
	}
	return errors.Join(err, objopen.Close(t.store))
}
