package ledger

import (
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
)

// Options of Open. Zero fields mean the default named beside them; FS, Dir and ClusterID have none.
type Options struct {
	FS        vfs.FS
	Dir       string // the ledger's directory: MANIFEST and segments/
	ClusterID string // of the data; a manifest of another cluster is refused

	Origin          string              // first line of checkpoints; default "scribe/" + ClusterID
	MemtableBytes   int64               // of all memtables, whatever size the leader seals them at (Overfull, OverdueSeal); default no bound
	ResidentBytes   int64               // of index and filters that each segment keeps in memory; default that of package sstable
	AwaitDescriptor vfs.Wait            // has an installation wait for file descriptors; default: it fails
	SealBytes       int64               // memtable bytes at which a seal is wanted; default 64 MiB
	SealAge         time.Duration       // of the oldest put or delete at which a seal is wanted; default 5 min, negative never
	MaxSealed       int                 // sealed memtables waiting for their flush before writes are refused; default 4
	BlockCacheBytes int64               // decoded segment blocks kept in memory; default 64 MiB, negative none
	BlockBytes      int                 // of a segment's data blocks before compression; default sstable.DefaultBlockBytes
	Compression     segfile.Compression // of segment blocks

	// CompactFanIn is the fewest neighbouring segments that are merged into one, and four times as many while writes come
	// fast. At most 64 are. Default 4; negative merges nothing by itself.
	CompactFanIn          int
	CompactMaxBytes       int64 // of a merged segment; default 16 GiB
	CompactBytesPerSecond int64 // that a merge writes; default 64 MiB, negative is no bound

	// CheckEvery is how many entries lie between two agreed ledger roots (RootCheck); default 65,536. All members must have
	// the same value: roots of different sizes cannot be compared.
	CheckEvery uint64

	// Cold is the object store; nil is none, and then no segment may be there only.
	Cold Cold
	// ColdTimeout bounds how long the meta tail of a segment may take to come from it; default 2 min.
	ColdTimeout time.Duration
	// RemoteMeta is for readers of an archive, which have a manifest and no other file. Meta tails are read from Cold, too, and
	// nothing is written to Dir.
	RemoteMeta bool
	// Earlier is a ledger with RemoteMeta over an earlier state of the same archive. Open shares its open segments and its
	// cache, and does not close it.
	Earlier *Ledger
	// Leaves gives the leaf hashes of the entries first, first+1, … from another place than the segments, which give one for
	// each request. first begins a tile of the ledger tree, and dst is as long as the tile. The answer is verified, and an
	// error has the segments read. Default none.
	Leaves func(first uint64, dst []merkle.Hash) error

	// Notify is called when Wanted or Installed may have changed, from any goroutine and with locks held. It must not block,
	// and must not call the ledger.
	Notify func()
	// Damaged is told of each damaged file once: a *vfs.CorruptError. It must not block, and may be called from any goroutine.
	Damaged func(error)
	// ObjectDamaged is told of a damaged object, or of a damaged meta tail, each time that it is read: an error that wraps a
	// *vfs.CorruptError. It must not block either.
	ObjectDamaged func(error)
	// Superseded is asked while ApplyBatch waits for the object store. True says that another state will take this one's
	// place, and has ApplyBatch return its error. nil: never.
	Superseded func() bool
	// Rebuild opens the ledger without a state, whatever the manifest says. Reads give ErrRebuilding until Install.
	Rebuild bool
	// Manual leaves flushing and compaction to the owner, who calls FlushStep and CompactStep; no goroutine is started.
	Manual bool

	// Smaller in tests. No configuration: all replicas must forget the same idempotency keys.
	windowSize int
	linkRun    int // memtable.Options.LinkRun

	// TimeOfDay is the time by which signing keys end. Default Now.
	TimeOfDay func() time.Time
	// Overdue is how long ago the entry with this seq and time reached an age; negative while it has not. Default: by its time.
	Overdue func(now time.Time, seq uint64, micros int64, age time.Duration) time.Duration

	Now        func() time.Time                     // default time.Now
	After      func(time.Duration) <-chan time.Time // default time.After
	Logger     *slog.Logger                         // default discards
	Registerer prometheus.Registerer                // default none
}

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
		o.CompactBytesPerSecond = 64 << 20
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
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o
}
