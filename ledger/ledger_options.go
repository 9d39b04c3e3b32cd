package ledger

import (
	"cmp"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
)

// Options configures Open. A zero field selects its documented default. FS, Dir and ClusterID are
// required.
type Options struct {
	FS        vfs.FS
	Dir       string // the ledger's directory: MANIFEST and segments/
	ClusterID string // a manifest from another cluster is rejected

	Origin string // first line of checkpoints; default "scribe/" + ClusterID
	// limit for all memtables while the flusher works, whatever the leader's seal size (see
	// Overfull, OverdueSeal); default none
	MemtableBytes int64
	// limit for all memtables even if the flusher fails (see IsAtMemoryLimit, Backlog); default
	// none
	MaxMemtableBytes int64
	// index and filter bytes kept in memory per segment; default as in package sstable
	ResidentBytes int64
	// TotalResidentBytes limits the index and filter bytes that all segments keep in memory together.
	// The newest segments have priority, and the others use the block cache. The default is 256 MiB,
	// or no limit if ResidentBytes is set. A negative value keeps none in memory.
	// The limit includes upper trees and batch maps. The ledger tree takes up to a sixteenth more.
	TotalResidentBytes int64

	AwaitDescriptor vfs.Wait // lets an installation wait for file descriptors; by default it fails
	SealBytes       int64    // memtable size that triggers a seal; default 64 MiB
	// age of the oldest put or delete that triggers a seal; default 5 min, negative disables
	SealAge time.Duration
	// number of unflushed sealed memtables at which writes are rejected; default 4
	MaxSealed int
	// capacity for decoded segment blocks; default 64 MiB, negative disables
	BlockCacheBytes int64
	BlockBytes      int                 // uncompressed data block size; default sstable.DefaultBlockBytes
	Compression     segfile.Compression // compression of segment blocks

	// IsAtFloor reports whether Dir is marked for the current formats. Until then, or if it is nil, the
	// ledger adds nothing that an older release would reject: subject indexes, the key index and saved
	// lookups. None of them is needed to read the ledger.
	IsAtFloor func() bool

	// SpareBytes returns the free disk space that writes do not need. Reads in seq order use a part
	// of it for scratch files. If it is nil, they use none. Without a DiskPolicy, key filters are built
	// only if they fit into it.
	SpareBytes func() uint64
	// DiskPolicy returns the owner's policy for a file system of totalBytes. It may be called from any
	// goroutine, and by DiskUsage. The default is the zero policy.
	DiskPolicy func(totalBytes uint64) DiskPolicy

	// CompactFanIn is the minimum number of adjacent segments in a compaction. It is quadrupled
	// under heavy write load, and a compaction has at most 64 inputs. The default is 4. A negative
	// value disables automatic compaction.
	CompactFanIn          int
	CompactMaxBytes       int64 // maximum size of a compacted segment; default 16 GiB
	CompactBytesPerSecond int64 // compaction write rate limit; default 64 MiB, negative disables
	// MaxObjectBytes, if it is set, returns the largest file that the object store accepts. No compaction
	// is proposed whose output might be larger.
	MaxObjectBytes func() int64

	// CheckEvery is the number of entries between ledger root comparisons (see RootCheck). The
	// default is 65,536. It must be the same on all members, because roots of different sizes
	// cannot be compared.
	CheckEvery uint64

	// Cold is the object store. If it is nil, every segment must have a local file.
	Cold Cold
	// ColdTimeout ends a download from Cold that has received nothing for this long. It also limits
	// the time of one call to ReadEvicted. The default is 2 minutes.
	ColdTimeout time.Duration
	// RecentAge is the age, by entry times, below which a segment keeps its whole metadata tail on a
	// crowded disk (see DiskPolicy.CanThin). Proofs from checkpoints of that age need no store.
	RecentAge time.Duration
	// RemoteMeta opens an archive for reading with only a manifest. Metadata tails are also read
	// from Cold, and nothing is written to Dir.
	RemoteMeta bool
	// Earlier is a RemoteMeta ledger for an earlier state of the same archive. Open shares its open
	// segments, its cache and its TotalResidentBytes, and does not close it.
	Earlier *Ledger
	// Leaves optionally supplies the leaf hashes of entries first, first+1, and so on. It is an
	// alternative to reading them from the segments, which may take one request per leaf. first is
	// the start of a ledger tree tile, and dst has the tile's length. The result is verified, and
	// on error the segments are read instead.
	Leaves func(first uint64, dst []merkle.Hash) error

	// Notify is called when the result of DueCommands or Installed may have changed. It may be
	// called from any goroutine with locks held, so it must not block or call the ledger.
	Notify func()
	// OnCorruptFile is called once for each corrupt file, with a *vfs.CorruptError. It may be
	// called from any goroutine and must not block.
	OnCorruptFile func(error)
	// OnCorruptObject is called on every read of a corrupt object or metadata tail, with an error
	// that wraps a *vfs.CorruptError. It must not block.
	OnCorruptObject func(error)
	// OnSubjectChange, if set, is called by the apply loop once the new status of a subject is
	// readable. It is not called for the changes that a snapshot skips.
	OnSubjectChange func(erasure.SubjectID)
	// Superseded, if set, is polled while ApplyBatch waits for the object store. It returns true if
	// a snapshot will replace this state. ApplyBatch then stops waiting and returns the store's
	// error.
	Superseded func() bool
	// Rebuild opens the ledger without a state, ignoring the manifest. Reads return ErrRebuilding
	// until Install.
	Rebuild bool
	// Manual disables the background goroutines. The owner must call FlushStep and CompactStep.
	Manual bool
	// KeyFilters builds the segments' key filters in the background, unless Manual is set.
	KeyFilters bool
	// OwnerBuildsFilters replaces the goroutine of KeyFilters. The owner runs the steps of
	// Ledger.FilterBuilder instead, with or without Manual.
	OwnerBuildsFilters bool

	// windowSize is reduced in tests. It is not configurable, because all replicas must expire the
	// same idempotency keys.
	windowSize int
	linkRun    int            // memtable.Options.LinkRun
	thresholds *threshold.Set // lowered in tests

	// TimeOfDay is the clock used for signing key expiry. The default is Now.
	TimeOfDay func() time.Time
	// Overdue returns how long ago the entry with this seq and timestamp reached age, or a negative
	// duration if it has not. By default it uses the timestamp.
	Overdue func(now time.Time, seq uint64, micros int64, age time.Duration) time.Duration

	Now        func() time.Time                     // default time.Now
	After      func(time.Duration) <-chan time.Time // default time.After
	Logger     *slog.Logger                         // default discards
	Registerer prometheus.Registerer                // default none
}

func (o *Options) buildsFilters() bool { return o.KeyFilters && (!o.Manual || o.OwnerBuildsFilters) }

func (o Options) withDefaults() Options {
	if o.Origin == "" {
		o.Origin = "scribe/" + o.ClusterID
	}
	if o.SealBytes == 0 {
		o.SealBytes = 64 << 20
	}
	if o.SealAge == 0 {
		o.SealAge = 5 * time.Minute
	}
	if o.MaxSealed == 0 {
		o.MaxSealed = 4
	}
	if o.BlockCacheBytes == 0 {
		o.BlockCacheBytes = 64 << 20
	}
	if o.CompactFanIn == 0 {
		o.CompactFanIn = DefaultFanIn
	}
	if o.CompactMaxBytes == 0 {
		o.CompactMaxBytes = 16 << 30
	}
	if o.CompactBytesPerSecond == 0 {
		o.CompactBytesPerSecond = defaultCompactRate
	}
	if o.CheckEvery == 0 {
		o.CheckEvery = 65_536
	}
	if o.ColdTimeout == 0 {
		o.ColdTimeout = 2 * time.Minute
	}
	if o.windowSize == 0 {
		o.windowSize = manifest.IdempotencyWindowSize
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.TimeOfDay == nil {
		o.TimeOfDay = o.Now
	}
	if o.Overdue == nil {
		o.Overdue = func(now time.Time, _ uint64, micros int64, age time.Duration) time.Duration {
			return now.Sub(time.UnixMicro(micros).Add(age))
		}
	}
	if o.After == nil {
		o.After = time.After
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o
}

func (o *Options) isAtFloor() bool { return o.IsAtFloor != nil && o.IsAtFloor() }
