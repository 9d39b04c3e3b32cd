package objstore

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/vfs"
)

// RangeCacheOptions configures a RangeCache. Zero values select the defaults.
type RangeCacheOptions struct {
	FS  vfs.FS // required
	Dir string // required; created if missing; must not be shared
	// MaxBytes limits the disk space used. The default is 1 GiB and the minimum is 1 MiB.
	MaxBytes int64
	// LimitBytes, if set, lowers MaxBytes for a disk whose size can change.
	LimitBytes func() int64
	// MaxRanges limits the in-memory index, at about 150 bytes per range. The default is 262,144.
	MaxRanges int
	// ReserveBytes returns the disk space that must remain free. The cache does not grow into the
	// reserve, and evicts old files to free the reserve again when it admits new ranges. If nil,
	// nothing is reserved.
	ReserveBytes func() int64
	Now          func() time.Time // default time.Now
	Logger       *slog.Logger     // optional
	Registerer   prometheus.Registerer
}

// RangeCache is a size-limited disk cache for ranges of objects. A range is admitted on its second
// recent request. Eviction is FIFO with a second chance for ranges used since they were written.
// Ranges are verified on every read and dropped if they are corrupt. The cache is best-effort: a
// disk error or a full disk only reduces what it holds. A nil RangeCache caches nothing.
//
// It is safe for concurrent use and starts no goroutines.
type RangeCache struct {
	jobs condition.Jobs

	opts      RangeCacheOptions
	fileBytes int64
	metrics   *cacheMetrics

	// writing is held while adding a range. Other writers skip their range instead of waiting. It
	// guards scratch and is acquired before mu.
	writing sync.Mutex
	scratch []byte

	mu          sync.Mutex
	index       map[cacheID]*cachedRange // mu guards this and the fields below
	files       []*cacheFile             // oldest first; the last is the active file unless it is finished
	next        uint64                   // number of the next file
	bytes       int64                    // space allocated to all files
	admission   doorkeeper
	pausedUntil time.Time // after a disk error or full disk, nothing is admitted until then
	closed      bool
}

// cachedRange is an index entry.
type cachedRange struct {
	file *cacheFile
	at   uint32
	used bool // read since it was written; guarded by RangeCache.mu
}

// cacheFile is a file of cached ranges. Once evicted, it is closed and removed when its last reader
// finishes.
type cacheFile struct {
	file      vfs.File
	name      string
	locations []cacheLocation // guarded by RangeCache.writing until finished, then immutable
	end       int64           // end of the records; guarded like locations
	allocated int64           // its share of RangeCache.bytes; guarded by RangeCache.mu

	finished bool // RangeCache.mu guards this and the fields below
	readers  int
	evicted  bool // remove when the last reader finishes
}

const (
	cacheFiles      = 32 // number of files that the space is divided into
	maxCacheFile    = 32 << 20
	minCacheFile    = 64 << 10
	maxRangeDivisor = 2 // a range may take at most 1/maxRangeDivisor of a file
	cachePause      = 10 * time.Second
	maxCacheListed  = 1 << 16
)

// OpenRangeCache opens the cache in opts.Dir, reusing intact files from a previous run.
func OpenRangeCache(opts RangeCacheOptions) (*RangeCache, error) {
	opts.MaxBytes = max(cmp.Or(opts.MaxBytes, 1<<30), 1<<20)
	opts.MaxRanges = cmp.Or(opts.MaxRanges, 256<<10)
	if opts.ReserveBytes == nil {
		opts.ReserveBytes = func() int64 { return 0 }
	}
	if opts.Now == nil {
		opts.Now = time.Now
	}
	opts.Logger = cmp.Or(opts.Logger, slog.New(slog.DiscardHandler))
	if err := opts.FS.MkdirAll(opts.Dir); err != nil {
		return nil, fmt.Errorf("create range cache: %w", err)
	}
	c := &RangeCache{opts: opts, index: make(map[cacheID]*cachedRange),
		fileBytes: min(max(opts.MaxBytes/cacheFiles, minCacheFile), maxCacheFile)}
	if err := c.loadFiles(); err != nil {
		return nil, err
	}
	c.metrics = newCacheMetrics(c, opts.Registerer)
	return c, nil
}

// Get fills p with the bytes of o at off and reports whether they were cached.
func (c *RangeCache) Get(o *SealedObject, p []byte, off int64) bool {
	if c == nil {
		return false
	}
	id := cacheIDOf(o, off, len(p))
	c.mu.Lock()
	r := c.index[id]
	if r == nil || c.closed {
		c.mu.Unlock()
		c.metrics.misses.Inc()
		return false
	}
	r.used = true
	r.file.readers++
	c.mu.Unlock()
	ok := r.readVerified(id, p)
	c.mu.Lock()
	if !ok && c.index[id] == r {
		delete(c.index, id)
	}
	c.releaseFile(r.file)
	c.mu.Unlock()
	if !ok {
		c.metrics.misses.Inc()
		c.metrics.errors.Inc()
		c.opts.Logger.Warn("dropped unreadable or corrupt cached range",
			"file", r.file.name, "offset", r.at)
		return false
	}
	c.metrics.hits.Inc()
	return true
}

// readVerified reads the range into p and reports whether it is intact.
func (r *cachedRange) readVerified(id cacheID, p []byte) bool {
	record := make([]byte, cacheRecordLen+len(p))
	if n, _ := r.file.file.ReadAt(record, int64(r.at)); n != len(record) {
		return false
	}
	data, ok := verifyCacheRecord(record, id, r.at)
	copy(p, data)
	return ok
}

// Drop removes a range from the cache.
func (c *RangeCache) Drop(o *SealedObject, off int64, n int) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.index, cacheIDOf(o, off, n))
}

// Offer presents a range just read from the store. The cache admits it if it was also offered
// recently.
func (c *RangeCache) Offer(o *SealedObject, data []byte, off int64) {
	if c == nil || len(data) == 0 || int64(len(data)) > c.fileBytes/maxRangeDivisor {
		return
	}
	id := cacheIDOf(o, off, len(data))
	c.mu.Lock()
	known := c.admission.testAndAdd(id.hash())
	_, here := c.index[id]
	skip := !known || here || c.closed || c.opts.Now().Before(c.pausedUntil)
	c.mu.Unlock()
	if skip || !c.writing.TryLock() {
		return
	}
	defer c.writing.Unlock()
	if err := c.addRange(id, data); err != nil {
		c.pauseAdmission(err)
		return
	}
	c.jobs.Forget(cacheWriteJob)
}

var cacheWriteJob = condition.Job{Goal: "write the disk cache of evicted segments"}

// FailingJobs reports whether writes to the cache keep failing, other than for lack of space. c may be nil.
func (c *RangeCache) FailingJobs() []condition.Report {
	if c == nil {
		return nil
	}
	return c.jobs.Reports()
}

// pauseAdmission stops admitting ranges for cachePause.
func (c *RangeCache) pauseAdmission(err error) {
	c.mu.Lock()
	c.pausedUntil = c.opts.Now().Add(cachePause)
	c.mu.Unlock()
	if vfs.IsNoSpace(err) {
		c.metrics.full.Inc()
		c.opts.Logger.Info("range cache cannot grow", "reason", err)
		return
	}
	c.metrics.errors.Inc()
	c.jobs.Record(cacheWriteJob, c.opts.Now(), err)
	c.opts.Logger.Warn("failed to write range cache", "error", err)
}

// Close finishes the active file so that the next run can use it, and closes all files.
func (c *RangeCache) Close() error {
	if c == nil {
		return nil
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return nil
	}
	c.closed = true
	c.mu.Unlock()
	err := c.finishFile()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range c.files {
		if f.readers == 0 {
			err = errors.Join(err, f.file.Close())
		}
		f.evicted = false // a remaining reader only closes it
	}
	c.metrics.Unregister()
	return err
}

// releaseFile drops a reader's reference to f. The caller must hold mu.
func (c *RangeCache) releaseFile(f *cacheFile) {
	f.readers--
	if f.readers > 0 {
		return
	}
	if f.evicted || c.closed {
		c.closeFile(f, f.evicted)
	}
}

// closeFile closes f and optionally removes it. The caller must hold mu.
func (c *RangeCache) closeFile(f *cacheFile, remove bool) {
	err := f.file.Close()
	if remove {
		if rerr := c.opts.FS.Remove(f.name); rerr != nil && !errors.Is(rerr, fs.ErrNotExist) {
			err = errors.Join(err, rerr)
		}
		c.bytes -= f.allocated
	}
	if err != nil {
		c.metrics.errors.Inc()
		c.opts.Logger.Warn("failed to remove range cache file", "file", f.name, "error", err)
	}
}

func (c *RangeCache) fileName(number uint64) string {
	return path.Join(c.opts.Dir, fmt.Sprintf("%016x%s", number, cacheSuffix))
}
