package wiring

import (
	"fmt"
	"log/slog"
	"os"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// SigningOptions loads a node's signing keys, from signing.key_file and from the data directory.
func SigningOptions(fsys vfs.FS, c config.Config) (o signer.Options, err error) {
	wrong := func(key string, err error) error {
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

// PrepareSigning is like SigningOptions, but first fixes the mode of the node's own key file.
func PrepareSigning(fsys vfs.FS, c config.Config, logger *slog.Logger) (signer.Options, error) {
	changed, err := signer.RestrictKeyFile(fsys, c.Node.DataDir, os.Chmod)
	if err != nil {
		return signer.Options{}, err
	}
	if changed {
		logger.Warn("signing key file was group-writable; reset its mode to 0600", "file", signer.KeyFileName)
	}
	return SigningOptions(fsys, c)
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
