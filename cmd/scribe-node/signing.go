package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// signingOptions loads this node's signing keys, from signing.key_file and from the data directory.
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
			return o, wrong("signing.key_file", fmt.Errorf("%s holds a key for origin %q, but signing.origin is %q", file,
				o.Keys[0].Origin(), origin))
		}
	}
	if file := c.Signing.LastCheckpoint; file != "" {
		if o.LastCheckpoint, err = readCheckpoint(fsys, file); err != nil {
			return o, wrong("signing.last_checkpoint", err)
		}
	}
	own, err := signer.ReadOwnKeyFile(fsys, c.Node.DataDir)
	if err == nil {
		o.Sources, err = signer.OpenSources(fsys, c.Node.DataDir, o.Keys, own)
	}
	o.Keys, o.Holders = append(o.Keys, own...), c.Signing.Holders
	o.Plaintext = c.Cluster.TLS == "off" // a cluster secret implies TLS
	o.Store = func(k *sign.Key) error { return signer.AddToKeyFile(fsys, c.Node.DataDir, k) }
	return o, err
}

// readSigning is like signingOptions, but first fixes the mode of the node's own key file.
func (p *process) readSigning() (signer.Options, error) {
	changed, err := signer.RestrictKeyFile(vfs.NewOS(), p.config.Node.DataDir, os.Chmod)
	if err != nil {
		return signer.Options{}, err
	}
	if changed {
		p.logs.Warn("signing key file was group-writable; reset its mode to 0600", "file", signer.KeyFileName)
	}
	return signingOptions(p.config)
}

// readCheckpoint reads a saved signed checkpoint, or the one in a client's state file. Its
// signatures are verified later, against the ledger's keys.
func readCheckpoint(fsys vfs.FS, file string) (string, error) {
	b, err := vfs.ReadFile(fsys, file, trust.MaxBytes)
	if err != nil {
		return "", err
	}
	state, _ := trust.Parse(b) // An invalid file has no checkpoint.
	text := state.Pin.Note
	if _, signatures, err := tlog.ParseCheckpoint(text); err != nil || signatures == "" {
		return "", fmt.Errorf("%s must hold a signed checkpoint, as returned by GET /checkpoint", file)
	}
	return text, nil
}

// prepareSigning sets the signing options and the origin of a new ledger. The origin is
// signing.origin if that is set, and otherwise the origin of the configured key.
func (p *process) prepareSigning(opts *node.Options) (err error) {
	if opts.Signing, err = p.readSigning(); err != nil {
		return err
	}
	opts.Ledger.Origin = p.config.Signing.Origin
	cluster, err := identity.ClusterOf(opts.FS, opts.Dir)
	bootstraps := cluster == "" && err == nil && (p.config.Cluster.Join == "" || p.config.Seeks()) && p.config.Archive.RestoreFrom == ""
	if bootstraps && p.config.Signing.KeyFile != "" {
		opts.Ledger.Origin = cmp.Or(opts.Ledger.Origin, opts.Signing.Keys[0].Origin())
	}
	return nil // directory errors surface when the node is opened
}

// rereadKeys reloads this node's private keys. If the files are now invalid, it returns the
// previous keys.
func (p *process) rereadKeys(before []*sign.Key) []*sign.Key {
	now, err := p.readSigning()
	if err != nil {
		p.logs.Error("cannot reload signing keys; keeping the current ones", "error", err)
		return before
	}
	return now.Keys
}

const (
	// bannerKeyTimeout is how long the banner waits for a new ledger's signing key.
	bannerKeyTimeout = 2 * time.Second
	keyPoll          = 5 * time.Millisecond
)

// awaitLedgerKey returns a channel that is closed when the ledger has a signing key or the wait
// times out.
func (p *process) awaitLedgerKey() <-chan struct{} {
	there, n := make(chan struct{}), p.node
	p.access.watches.Go(func() {
		defer close(there)
		for late := time.Now().Add(bannerKeyTimeout); len(n.SigningStatus().Keys) == 0 && time.Now().Before(late); {
			if sleepContext(p.access.ctx, keyPoll) != nil {
				return
			}
		}
	})
	return there
}
