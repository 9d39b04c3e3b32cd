package node

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
)

// DataDir returns the options that concern the data directory.
func (o *Options) DataDir() *datadir.Options {
	wall := o.Wall
	if wall == nil {
		wall = o.Now
	}
	return &datadir.Options{FS: o.FS, Dir: o.Dir, NodeID: o.NodeID, RaftAddr: o.RaftAddr, HTTPAddr: o.HTTPAddr, Initial: o.Initial,
		Join: o.Join, Restore: o.Restore, Location: o.Location, WAL: o.WAL, Logger: o.Logger, Registerer: o.Registerer,
		Origin: o.Ledger.Origin, HasStore: o.Tier != nil || o.Ledger.Cold != nil, RestoredBackup: o.RestoredBackup, Wall: wall,
		InspectKeys: o.inspectKeys}
}

// SourceTier returns the store from which a new directory is restored: RestoreSource if there is one,
// and otherwise the cold tier. It returns nil without a cold tier.
func (o *Options) SourceTier() *tier.Options {
	if o.Tier == nil || o.RestoreSource == nil {
		return o.Tier
	}
	source := *o.Tier
	source.Store = o.RestoreSource
	return &source
}

// ReadArchive returns the state that is published in opts.SourceTier, without changing the
// store. It returns an *identity.RefusedError if the state cannot be restored, or an error from archive.Read.
func ReadArchive(ctx context.Context, opts Options) (*archive.Published, error) {
	p, err := archive.Read(ctx, opts.SourceTier().Store)
	if err != nil {
		return nil, err
	}
	if err := datadir.CheckRestore(opts.DataDir(), p, &identity.Record{}); err != nil {
		return nil, err
	}
	return p, nil
}
