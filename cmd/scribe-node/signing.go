package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// signingOptions are what this node has to sign checkpoints with: the keys that an operator has given, and those in its data directory.
func signingOptions(c config.Config) (o signer.Options, err error) {
	fsys, wrong := vfs.NewOS(), func(key string, err error) error {
		return &config.Error{Source: "configuration", Key: key, Problem: err.Error()}
	}
	if file := c.Signing.KeyFile; file != "" {
		if o.Keys, err = signer.ReadKeyFile(fsys, file); err != nil {
			return o, wrong("signing.key_file", err)
		}
		ofOrigin := func(k *sign.Key) bool { return k.Origin() == c.Signing.Origin }
		if origin := c.Signing.Origin; origin != "" && !slices.ContainsFunc(o.Keys, ofOrigin) {
			return o, wrong("signing.key_file", fmt.Errorf("%s holds a key for the origin %q, and signing.origin is %q", file,
				o.Keys[0].Origin(), origin))
		}
	}
	if file := c.Signing.LastCheckpoint; file != "" {
		if o.LastCheckpoint, err = readCheckpoint(fsys, file); err != nil {
			return o, wrong("signing.last_checkpoint", err)
		}
	}
	own, err := signer.ReadOwnKeyFile(fsys, c.Node.DataDir)
	o.Keys = append(o.Keys, own...)
	o.Store = func(k *sign.Key) error { return signer.AddToKeyFile(fsys, c.Node.DataDir, k) }
	return o, err
}

// readSigning is signingOptions for a node that may write to its directory.
func (p *process) readSigning() (signer.Options, error) {
	changed, err := signer.RestrictKeyFile(vfs.NewOS(), p.config.Node.DataDir, os.Chmod)
	if err != nil {
		return signer.Options{}, err
	}
	if changed {
		p.logs.Warn("the group could change the ledger's private key; its mode is 0600 again", "file", signer.KeyFileName)
	}
	return signingOptions(p.config)
}

// readCheckpoint reads a signed checkpoint that somebody has kept. Who has signed it is judged by the ledger's keys.
func readCheckpoint(fsys vfs.FS, file string) (string, error) {
	b, err := vfs.ReadFile(fsys, file, tlog.MaxCheckpointBytes)
	if err != nil {
		return "", err
	}
	text := strings.ReplaceAll(strings.TrimPrefix(string(b), "\ufeff"), "\r\n", "\n")
	if _, signatures, err := tlog.ParseCheckpoint(text); err != nil || signatures == "" {
		return "", fmt.Errorf("%s must hold a signed checkpoint, as GET /checkpoint answers", file)
	}
	return text, nil
}

// prepareSigning has the options say what the node signs with, and which origin a new ledger has: the one that is chosen, else that of
// the key that is given.
func (p *process) prepareSigning(opts *node.Options) (err error) {
	if opts.Signing, err = p.readSigning(); err != nil {
		return err
	}
	opts.Ledger.Origin = p.config.Signing.Origin
	cluster, err := identity.ClusterOf(opts.FS, opts.Dir)
	founds := cluster == "" && err == nil && (p.config.Cluster.Join == "" || p.config.Seeks()) && p.config.Archive.RestoreFrom == ""
	if founds && p.config.Signing.KeyFile != "" {
		opts.Ledger.Origin = cmp.Or(opts.Ledger.Origin, opts.Signing.Keys[0].Origin())
	}
	return nil // what is wrong with a directory shows when the node is opened
}

// rereadKeys returns the private keys that this node has by now. Files that are wrong by now change nothing.
func (p *process) rereadKeys(before []*sign.Key) []*sign.Key {
	now, err := p.readSigning()
	if err != nil {
		p.logs.Error("the ledger's keys cannot be read again, so those before stay", "error", err)
		return before
	}
	return now.Keys
}

const (
	// keyPatience is how long the banner waits for the key of a new ledger.
	keyPatience = 2 * time.Second
	keyPoll     = 5 * time.Millisecond
)

// awaitLedgerKey is closed once the ledger has a key, or takes long to get one.
func (p *process) awaitLedgerKey() <-chan struct{} {
	there, n := make(chan struct{}), p.node
	p.access.watches.Go(func() {
		defer close(there)
		for late := time.Now().Add(keyPatience); len(n.SigningStatus().Keys) == 0 && time.Now().Before(late); {
			if pause(p.access.ctx, keyPoll) != nil {
				return
			}
		}
	})
	return there
}
