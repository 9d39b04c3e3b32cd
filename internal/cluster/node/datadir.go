package node

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/cluster/datadir"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/tier/archive"
)

// DataDir returns the options that concern the data directory.
func (o *Options) DataDir() *datadir.Options {
	return &datadir.Options{FS: o.FS, Dir: o.Dir, NodeID: o.NodeID, RaftAddr: o.RaftAddr, HTTPAddr: o.HTTPAddr, Initial: o.Initial,
		Join: o.Join, Restore: o.Restore, Location: o.Location, WAL: o.WAL, Logger: o.Logger, Registerer: o.Registerer,
		Origin: o.Ledger.Origin, HasTier: o.Tier != nil, HasStore: o.Tier != nil || o.Ledger.Cold != nil}
}

// ReadArchive returns the state that is published in the store of opts.Tier, without changing the
// store. It returns an *identity.RefusedError if the state cannot be restored, or an error from archive.Read.
func ReadArchive(ctx context.Context, opts Options) (*archive.Published, error) {
	p, err := archive.Read(ctx, opts.Tier.Store)
	if err == nil {
		err = datadir.CheckRestore(opts.DataDir(), p, &identity.Record{})
	}
	if err != nil {
		return nil, err
	}
	return p, nil
}
