package wiring

import (
	"time"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/base/diag"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/regions"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// NodeOptions converts the configuration to node.Options. The caller adds the addresses, the logger,
// the registry, and the options for signing and tiering.
func NodeOptions(fsys vfs.FS, c config.Config) node.Options {
	opts := node.Options{
		FS: fsys, Dir: c.Node.DataDir, NodeID: c.Node.ID, Region: c.Node.Region,
		MembershipPolicy: membership.Policy{Voters: c.Cluster.Voters, ReplaceAfter: c.Cluster.ReplaceAfter, AutoConfirm: c.Cluster.AutoConfirm},
		Regions:          regions.Options{Preferred: c.Regions.Preferred, ReturnAfter: c.Regions.ReturnAfter},
		Version:          diag.ReadBuildInfo().Version,
		Heartbeat:        c.Raft.Heartbeat,
		WAL:              wal.Options{FileBytes: c.Storage.WALFileBytes, Method: wal.ByPwrite},
		Ledger: ledger.Options{SealBytes: c.Storage.SealBytes, SealAge: c.Storage.SealAge,
			BlockCacheBytes: OrNone(c.Storage.BlockCacheBytes), BlockBytes: int(c.Storage.BlockBytes),
			CompactFanIn: c.Storage.CompactFanIn, CompactMaxBytes: c.Storage.CompactMaxBytes,
			CompactBytesPerSecond: OrNone(c.Storage.CompactBytesPerSecond)},
		KeepLogBytes: OrNone(c.Storage.KeepLogBytes), KeepLogAge: OrNone(c.Storage.KeepLogAge),
		DiskReserveBytes:       c.Storage.DiskReserveBytes,
		SnapshotBytesPerSecond: OrNone(c.Raft.SnapshotBytesPerSecond),
		ScrubBytesPerSecond:    OrNone(c.Tier.ScrubBytesPerSecond),
		ScrubInterval:          c.Tier.ScrubInterval,
		OfflineGrace:           c.Access.OfflineGrace,
		Failover:               failover.Options{FenceAfter: c.Regions.FenceAfter},
	}
	opts.Ledger.TotalResidentBytes = c.Memory.SegmentIndexBytes()
	opts.Ledger.MaxMemtableBytes = c.Memory.MaxMemtableBytes(c.Storage.SealBytes)
	scaleNodeLimits(&opts, c.Memory)
	opts.ElectionTicks, opts.ElectionMaxTicks = electionTicks(c.Raft)
	for _, p := range c.Cluster.InitialMembers() {
		opts.Initial = append(opts.Initial, node.Founder{NodeID: p.ID, RaftAddr: p.RaftAddr})
	}
	opts.Ledger.SealAge = OrNone(opts.Ledger.SealAge)
	opts.Ledger.RecentAge = min(c.Idempotency.Retention, 24*time.Hour)
	opts.Ledger.CompactFanIn = OrNone(opts.Ledger.CompactFanIn)
	if c.Storage.WALAppend == "stores" {
		opts.WAL.Method = wal.ByStores
	}
	switch c.Storage.Compression {
	case "none":
		opts.Ledger.Compression = segfile.NoCompression
	case "s2":
		opts.Ledger.Compression = segfile.S2
	case "zstd":
		opts.Ledger.Compression = segfile.Zstd
	}
	return opts
}

// scaleNodeLimits reduces, on a machine with little memory, the limits that are not configurable.
func scaleNodeLimits(o *node.Options, m config.Memory) {
	if !m.Small() {
		return
	}
	o.MaxQueueBytes, o.MaxInboxBytes, o.MaxPendingBytes = m.Scale(256<<20), m.Scale(256<<20), uint64(m.Scale(64<<20))
	o.Ledger.MemtableBytes = 5 * o.Ledger.SealBytes
	o.Ledger.ResidentBytes = m.Scale(8 << 20) // per segment, so that the total holds a few dozen
}

// electionTicks converts the election timeouts to heartbeats, rounding up. The range always has at
// least two values.
func electionTicks(c config.Raft) (least, most int) {
	up := func(d time.Duration) int { return int((d + c.Heartbeat - 1) / c.Heartbeat) }
	least = up(c.ElectionMin)
	return least, max(up(c.ElectionMax), least+2)
}

// OrNone maps 0 to -1, for options in which zero selects the default and a negative value disables
// the feature.
func OrNone[T ~int | ~int64](v T) T {
	if v == 0 {
		return -1
	}
	return v
}

// APIOptions converts the configuration to httpapi.Options. The caller adds the backend, the logger
// and the registry.
func APIOptions(c config.Config) httpapi.Options {
	return httpapi.Options{
		Version: diag.ReadBuildInfo().Version, Region: c.Node.Region,
		MaxKeyBytes: int(c.Limits.MaxKeyBytes), MaxValueBytes: int(c.Limits.MaxValueBytes),
		MaxBatchOps: c.Limits.MaxBatchOps, MaxBatchBytes: int(c.Limits.MaxBatchBytes),
		MaxInflightBytes: c.Limits.MaxInflightBytes, MaxHeaderBytes: int(c.Limits.MaxHeaderBytes),
		MaxQueuedScans: c.Limits.MaxQueuedScans, MaxRequestMemory: c.Memory.Bytes / 8 * 3,
		BodyTimeout: c.HTTP.BodyTimeout, RequestTimeout: c.HTTP.RequestTimeout, HeaderTimeout: c.HTTP.ReadHeaderTimeout,
		IdleTimeout: c.HTTP.IdleTimeout, IdempotencyRetention: c.Idempotency.Retention,
		CallerRates: httpapi.Rates(c.Limits.Caller), AddressRates: httpapi.Rates(c.Limits.Address),
		TrustedProxies: c.Access.TrustedProxies, Origins: c.Access.CORSOrigins,
	}
}
