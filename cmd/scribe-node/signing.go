package main

import (
	"cmp"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/vfs"
)

// prepareSigning sets the signing options and the origin of a new ledger. The origin is
// signing.origin if that is set, and otherwise the origin of the configured key.
func (p *process) prepareSigning(opts *node.Options) (err error) {
	opts.Signing, err = wiring.PrepareSigning(vfs.NewOS(), p.config, p.keyStore, p.logs.Logger)
	if err != nil {
		return err
	}
	p.keyFiles = opts.Signing.Files
	opts.Ledger.Origin = p.config.Signing.Origin
	cluster, err := identity.ClusterOf(opts.FS, opts.Dir)
	bootstraps := cluster == "" && err == nil && (p.config.Cluster.Join == "" || p.config.Seeks()) && p.config.Archive.RestoreFrom == ""
	if bootstraps && p.config.Signing.KeyFile != "" {
		opts.Ledger.Origin = cmp.Or(opts.Ledger.Origin, p.keyFiles.SuppliedOrigins()[0])
	}
	if bootstraps && p.config.Signing.KeyFile == "" {
		return checkNoClusterKey(opts.FS, opts.Dir)
	}
	return nil // directory errors surface when the node is opened
}

// checkNoClusterKey returns an error if a new ledger in dir would take a local cluster's key file for
// its own.
func checkNoClusterKey(fsys vfs.FS, dir string) error {
	isTaken, err := signer.HasLocalClusterKey(fsys, dir)
	if err != nil || !isTaken {
		return err
	}
	return fmt.Errorf("cannot create a ledger in %s: it holds the signing key of the cluster in its node-* directories; "+
		"use another --data-dir", dir)
}

// rereadKeys reloads this node's private keys. If the files are now invalid, it returns the
// previous keys.
func (p *process) rereadKeys(before []*sign.Key) []*sign.Key {
	keys, err := wiring.ReloadSigningKeys(vfs.NewOS(), p.config, p.keyFiles, p.logs.Logger)
	p.recordReload("the signing keys", err)
	if err != nil {
		p.logs.Error("cannot reload signing keys; keeping the current ones", "error", err)
		return before
	}
	return keys
}
