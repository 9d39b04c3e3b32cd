package node

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/regions"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// Options configures Open. A zero field selects the documented default. FS, Dir and NodeID are
// required.
type Options struct {
	FS       vfs.FS
	Dir      string // the data directory: IDENTITY, LOCK, wal/, MANIFEST, segments/
	NodeID   uint64
	RaftAddr string // the address that other members dial
	HTTPAddr string // the address that clients dial
	Region   string // this node's region; may be empty
	Version  string // the version of this binary, which is reported to the other members

	// Initial and Join determine how a new directory is initialized: as an initial member of the
	// cluster that Initial lists, as a joining member of the cluster that Join names, or, with
	// neither, as the only member of a new cluster. If Initial is not empty, a directory that was
	// bootstrapped with different members is rejected. A directory that already has an identity
	// ignores Join. Multiple initial members must first have agreed on their cluster, and each must
	// have the agreement in its directory.
	Initial []Founder
	Join    *datadir.JoinInfo

	// Restore initializes a new directory from a published state instead of an empty ledger. The
	// result is a new cluster with the members in Initial, which must all restore the same state.
	// Restore excludes Join. It requires Tier, or Ledger.Cold for a node that does not write to the
	// archive. With Tier, the new cluster takes over the archive once it has a leader and the
	// archive's owner has stopped. A directory that already has an identity ignores Restore.
	Restore *archive.Published
	// RestoreSource is the store that has published Restore, if it is not that of Tier. The segments
	// must then be staged in the directory before Open.
	RestoreSource objstore.Store
	// RestoredBackup is the URL of the store that has published Restore, if that store is a backup.
	RestoredBackup string
	// Eager makes this initial member campaign immediately in the first election. Set it on one of
	// several members that start at the same time.
	Eager bool

	// Location lets Open reject a copy of another node's directory.
	Location datadir.LocationOptions
	// Sessions is shared by all nodes that one process opens on Dir, so that the process still knows
	// its former cluster's session after a failover. The default is a new set.
	Sessions *ownership.Sessions

	// MembershipPolicy is the policy for the membership changes that this node makes automatically
	// while it is the leader.
	MembershipPolicy membership.Policy
	// Regions configures the preferred regions for the leader.
	Regions regions.Options
	// Failover configures how a leader guards against a failover that it is unaware of.
	Failover failover.Options

	// Network carries messages between members. By default there is none until Connect is called.
	Network Network
	// ServeQuery returns the result of another member's QueryMember, or nil to reject the query. It
	// is called concurrently. By default, all queries are rejected.
	ServeQuery func(ctx context.Context, query string) []byte

	// BackfillEntries limits the entries that one backfill command covers. The default is 16,384.
	BackfillEntries int

	// Manual starts no goroutines. The caller runs Tick, Turn, PersistStep and the other steps, and
	// uses Begin instead of Write. All calls must come from one goroutine.
	Manual bool
	// AwaitDescriptor replaces the sleep of a step that is waiting for a file descriptor. It is
	// meant for callers with a simulated clock.
	AwaitDescriptor vfs.Wait
	// Seed seeds all randomness, such as election timeouts and IDs. 0 selects a random seed. Each
	// incarnation of a node needs a different seed.
	Seed uint64

	Heartbeat     time.Duration // the duration of one tick; default 100 ms
	ElectionTicks int           // the minimum election timeout; default 5
	// ElectionMaxTicks is the upper bound of the randomized election timeout. The default is twice
	// ElectionTicks.
	ElectionMaxTicks int

	// Tier configures the object store for sealed segments. If it is nil, segments stay on the
	// local disk. Once a segment has been moved to the store, the node cannot open without Tier.
	Tier *tier.Options

	// KeyStore holds the keys of subjects. If it is nil, a write with a subject fails with
	// nodeapi.ErrNoErasure.
	KeyStore *subject.Store

	// Signing configures how this node signs checkpoints.
	Signing signer.Options

	WAL    wal.Options    // FileBytes, Method and SpareFiles; Open sets the rest
	Ledger ledger.Options // sizes and ages; Open sets the rest

	MaxQueue      int   // limit on queued writes, and separately on reads; default 8192
	MaxQueueBytes int64 // limit on the size of queued writes; default 256 MiB
	MaxInbox      int   // limit on queued messages and requests from peers; default 8192
	MaxInboxBytes int64 // limit on their total size; default 256 MiB
	// MaxPendingBytes limits the size of the uncommitted entries and, separately, of the committed
	// but unapplied entries. The default is 64 MiB.
	MaxPendingBytes uint64

	// KeepLogBytes and KeepLogAge limit how much of the flushed log is retained for lagging
	// members. The defaults are 256 MiB and 10 min. A negative value retains nothing.
	KeepLogBytes int64
	KeepLogAge   time.Duration
	// DiskReserveBytes is the free disk space below which client writes are rejected. The default
	// is 1% of the file system, at most 1 GiB and at least one log file plus 16 MiB. The space
	// needed to flush the memtables is added to the reserve.
	DiskReserveBytes int64
	// SnapshotBytesPerSecond limits the rate at which this node serves segments to lagging members
	// and, separately, the rate at which it fetches them. The default is 32 MiB. A negative value
	// means no limit.
	SnapshotBytesPerSecond int64

	// ScrubBytesPerSecond limits the rate at which the scrubber reads local files and, on the
	// leader, objects. The default is 4 MiB. A negative value disables background scrubbing; Scrub
	// still works.
	ScrubBytesPerSecond int64
	// ScrubInterval is the minimum duration of one scrub of all local files. The default is 24 h.
	// ScrubObjectsInterval is the same for objects, which may cost money to read. Its default is
	// seven times ScrubInterval, and a negative value disables it.
	ScrubInterval        time.Duration
	ScrubObjectsInterval time.Duration

	// OfflineGrace is how long a node without a leader keeps accepting the access keys that it
	// knows. After that it rejects all clients until it finds a leader, because a key may have been
	// revoked. The default is 30 s. It has no effect on an unprotected ledger.
	OfflineGrace time.Duration

	// Now is the clock for durations and for callers' deadlines. The default is time.Now, whose
	// monotonic reading is used.
	Now func() time.Time
	// Wall returns this machine's time of day, which may jump. The default is Now.
	Wall func() time.Time

	Logger     *slog.Logger          // the default discards all output
	Registerer prometheus.Registerer // by default no metrics are registered

	thresholds *threshold.Set // lowered in tests
	level      uint16         // identity.Level; raised in tests of the next upgrade
}

func (o Options) withDefaults() Options {
	o.level = cmp.Or(o.level, identity.Level)
	o.Heartbeat = cmp.Or(o.Heartbeat, 100*time.Millisecond)
	o.ElectionTicks = cmp.Or(o.ElectionTicks, 5)
	o.ElectionMaxTicks = cmp.Or(o.ElectionMaxTicks, 2*o.ElectionTicks)
	// The ledger's own default.
	o.Ledger.SealBytes = cmp.Or(o.Ledger.SealBytes, 64<<20)
	o.MaxQueue = cmp.Or(o.MaxQueue, 8192)
	o.MaxQueueBytes = cmp.Or(o.MaxQueueBytes, 256<<20)
	o.MaxInbox = cmp.Or(o.MaxInbox, 8192)
	o.MaxInboxBytes = cmp.Or(o.MaxInboxBytes, 256<<20)
	o.KeepLogBytes = cmp.Or(o.KeepLogBytes, 256<<20)
	o.KeepLogAge = cmp.Or(o.KeepLogAge, 10*time.Minute)
	o.SnapshotBytesPerSecond = cmp.Or(o.SnapshotBytesPerSecond, 32<<20)
	o.ScrubBytesPerSecond = cmp.Or(o.ScrubBytesPerSecond, 4<<20)
	o.OfflineGrace = cmp.Or(o.OfflineGrace, 30*time.Second)
	o.ScrubInterval = cmp.Or(o.ScrubInterval, 24*time.Hour)
	o.ScrubObjectsInterval = cmp.Or(o.ScrubObjectsInterval, 7*o.ScrubInterval)
	if o.Network == nil {
		o.Network = noNetwork{}
	}
	if o.Sessions == nil {
		o.Sessions = new(ownership.Sessions)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return o
}

// A Founder is an initial member of a cluster.
type Founder = bootstrap.InitialMember
