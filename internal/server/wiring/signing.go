package wiring

import (
	"errors"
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

// SigningOptions loads a node's signing keys, from signing.key_file and from the data directory. It
// writes nothing. keys is nil without a master key, and logger may be nil.
func SigningOptions(fsys vfs.FS, c config.Config, keys *KeyStore, logger *slog.Logger) (o signer.Options, err error) {
	files := signer.KeyFileOptions{FS: fsys, Dir: c.Node.DataDir, Supplied: c.Signing.KeyFile, Wrap: c.Signing.WrapKey, Logger: logger}
	if keys != nil {
		files.Master = keys.Master
	}
	o.Files = signer.NewKeyFiles(files)
	if o.Keys, err = loadSigningKeys(c, o.Files); err != nil {
		return o, err
	}
	if file := c.Signing.LastCheckpoint; file != "" {
		if o.LastCheckpoint, err = readCheckpoint(fsys, file); err != nil {
			return o, signingError("signing.last_checkpoint", err)
		}
		o.LastCheckpointUse = signer.NewCheckpointUse(fsys, file)
	}
	o.Store, o.Holders = o.Files.Add, c.Signing.Holders
	o.Plaintext = c.Cluster.TLS == "off" // a cluster secret implies TLS
	o.Sources, err = signer.OpenSources(fsys, c.Node.DataDir, o.Files.OwnVerifiers())
	return o, err
}

func loadSigningKeys(c config.Config, files *signer.KeyFiles) ([]*sign.Key, error) {
	keys, err := files.Load()
	if invalid, ok := errors.AsType[*signer.KeyFileError](err); ok && invalid.IsSupplied {
		return nil, signingError("signing.key_file", err)
	}
	if err != nil {
		return nil, err
	}
	origins, want := files.SuppliedOrigins(), c.Signing.Origin
	if want != "" && len(origins) > 0 && !slices.Contains(origins, want) {
		return nil, signingError("signing.key_file",
			fmt.Errorf("%s holds a key for origin %q, but signing.origin is %q", c.Signing.KeyFile, origins[0], want))
	}
	return keys, nil
}

func signingError(key string, err error) error {
	return &config.Error{Source: "configuration", Key: key, Problem: err.Error()}
}

// PrepareSigning is like SigningOptions, but first fixes the mode of the node's own key file.
func PrepareSigning(fsys vfs.FS, c config.Config, keys *KeyStore, logger *slog.Logger) (signer.Options, error) {
	if err := restrictKeyFile(fsys, c, logger); err != nil {
		return signer.Options{}, err
	}
	return SigningOptions(fsys, c, keys, logger)
}

// ReloadSigningKeys reads the key files from PrepareSigning again.
func ReloadSigningKeys(fsys vfs.FS, c config.Config, files *signer.KeyFiles, logger *slog.Logger) ([]*sign.Key, error) {
	if err := restrictKeyFile(fsys, c, logger); err != nil {
		return nil, err
	}
	return loadSigningKeys(c, files)
}

func restrictKeyFile(fsys vfs.FS, c config.Config, logger *slog.Logger) error {
	changed, err := signer.RestrictKeyFile(fsys, c.Node.DataDir, os.Chmod)
	if changed {
		logger.Warn("signing key file was group-writable; reset its mode to 0600", "file", signer.KeyFileName)
	}
	return err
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
