package main

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/regions"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// nodeOptions converts the configuration to node.Options.
func nodeOptions(c config.Config, a *addresses, logger *slog.Logger, registry prometheus.Registerer) node.Options {
	opts := node.Options{
		FS: vfs.NewOS(), Dir: c.Node.DataDir, NodeID: c.Node.ID, RaftAddr: a.advertiseRaft, HTTPAddr: a.advertiseHTTP, Region: c.Node.Region,
		Bootstrap:        c.Cluster.Bootstrap,
		MembershipPolicy: membership.Policy{Voters: c.Cluster.Voters, ReplaceAfter: c.Cluster.ReplaceAfter, AutoConfirm: c.Cluster.AutoConfirm},
		Regions:          regions.Options{Preferred: c.Regions.Preferred, ReturnAfter: c.Regions.ReturnAfter},
		Version:          version(),
		Heartbeat:        c.Raft.Heartbeat,
		WAL:              wal.Options{FileBytes: c.Storage.WALFileBytes, Method: wal.ByPwrite},
		Ledger: ledger.Options{SealBytes: c.Storage.SealBytes, SealAge: c.Storage.SealAge,
			BlockCacheBytes: orNone(c.Storage.BlockCacheBytes), BlockBytes: int(min(c.Storage.BlockBytes, config.MaxBlockBytes)),
			CompactFanIn: c.Storage.CompactFanIn, CompactMaxBytes: c.Storage.CompactMaxBytes,
			CompactBytesPerSecond: orNone(c.Storage.CompactBytesPerSecond)},
		KeepLogBytes: orNone(c.Storage.KeepLogBytes), KeepLogAge: orNone(c.Storage.KeepLogAge),
		DiskReserveBytes:       c.Storage.DiskReserveBytes,
		SnapshotBytesPerSecond: orNone(c.Raft.SnapshotBytesPerSecond),
		ScrubBytesPerSecond:    orNone(c.Tier.ScrubBytesPerSecond),
		ScrubInterval:          c.Tier.ScrubInterval,
		OfflineGrace:           c.Access.OfflineGrace,
		Failover:               failover.Options{FenceAfter: c.Regions.FenceAfter},
		Logger:                 logger, Registerer: registry,
	}
	scaleNodeLimits(&opts, c.Memory)
	opts.ElectionTicks, opts.ElectionMaxTicks = electionTicks(c.Raft)
	for _, p := range c.Cluster.InitialMembers() {
		opts.Initial = append(opts.Initial, node.Founder{NodeID: p.ID, RaftAddr: p.RaftAddr})
	}
	opts.Ledger.SealAge = orNone(opts.Ledger.SealAge)
	opts.Ledger.CompactFanIn = orNone(opts.Ledger.CompactFanIn)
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

// electionTicks converts the election timeouts to heartbeats, rounding up. The range always has at
// least two values.
func electionTicks(c config.Raft) (least, most int) {
	up := func(d time.Duration) int { return int((d + c.Heartbeat - 1) / c.Heartbeat) }
	least = up(c.ElectionMin)
	return least, max(up(c.ElectionMax), least+2)
}

// orNone maps 0 to -1, for options in which zero selects the default and a negative value disables
// the feature.
func orNone[T ~int | ~int64](v T) T {
	if v == 0 {
		return -1
	}
	return v
}

// apiOptions converts the configuration to httpapi.Options.
func (p *process) apiOptions() httpapi.Options {
	c := p.config
	opts := httpapi.Options{
		Backend: p.slot.backend, Logger: p.logs.Logger, Registerer: p.registry, Gatherer: p.registry, Version: version(),
		Access: p.access.healthReport, Region: c.Node.Region,
		MaxKeyBytes: int(c.Limits.MaxKeyBytes), MaxValueBytes: int(c.Limits.MaxValueBytes),
		MaxBatchOps: c.Limits.MaxBatchOps, MaxBatchBytes: int(c.Limits.MaxBatchBytes),
		MaxInflightBytes: c.Limits.MaxInflightBytes, MaxHeaderBytes: int(c.Limits.MaxHeaderBytes),
		MaxQueuedScans: c.Limits.MaxQueuedScans,
		BodyTimeout:    c.HTTP.BodyTimeout, RequestTimeout: c.HTTP.RequestTimeout, HeaderTimeout: c.HTTP.ReadHeaderTimeout,
		IdleTimeout: c.HTTP.IdleTimeout, IdempotencyRetention: c.Idempotency.Retention,
		CallerRates: httpapi.Rates(c.Limits.Caller), AddressRates: httpapi.Rates(c.Limits.Address),
		TrustedProxies: c.Access.TrustedProxies, Origins: c.Access.CORSOrigins,
	}
	if p.access.audit != nil {
		opts.Audit = p.access.audit.recordEvent
	}
	return opts
}

// explainOpenError adds a one-line explanation and remedy to an error from opening the data
// directory.
func explainOpenError(c config.Config, err error) error {
	var refused *identity.RefusedError
	var corrupt *vfs.CorruptError
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return fmt.Errorf("data directory %s is in use: %w; stop that process, or use another --data-dir", c.Node.DataDir, err)
	case errors.As(err, &refused):
		return err
	case errors.As(err, &corrupt):
		return fmt.Errorf("refusing to start on corrupt data: %w", err)
	case vfs.IsNoDescriptor(err):
		return fmt.Errorf("cannot open data directory %s: %w; raise the limit (ulimit -n, LimitNOFILE, fs.file-max)", c.Node.DataDir, err)
	case vfs.IsNoSpace(err):
		return fmt.Errorf("the disk of data directory %s is full: %w; free space and start again", c.Node.DataDir, err)
	}
	return fmt.Errorf("cannot open data directory %s: %w", c.Node.DataDir, err)
}
