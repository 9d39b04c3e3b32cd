package main

import (
	"errors"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

func ledgerKey(t *testing.T, origin string, seed byte) *sign.Key {
	t.Helper()
	k, err := sign.NewKey(origin, rand.NewChaCha8([32]byte{seed}))
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// TestSigningFiles checks that a bad file is reported before startup, with its setting and without
// revealing the key.
func TestSigningFiles(t *testing.T) {
	dir := t.TempDir()
	file := func(name, text string) string {
		t.Helper()
		name = filepath.Join(dir, name)
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	k := ledgerKey(t, "example.com/ledger", 1)
	note, err := sign.Checkpoint(&tlog.Checkpoint{Origin: k.Origin()}, k)
	if err != nil {
		t.Fatal(err)
	}
	good, bare := file("good", k.Secret()+"\n"), strings.SplitAfter(note, "\n\n")[0]
	for wantErr, s := range map[string]config.Signing{
		"":                                   {KeyFile: good, Origin: k.Origin(), LastCheckpoint: file("last", "\ufeff"+strings.ReplaceAll(note, "\n", "\r\n"))},
		"signing.key_file: " + dir + "/none": {KeyFile: filepath.Join(dir, "none")},
		`a key for origin "example.com/ledger", but signing.origin is "other"`: {KeyFile: good, Origin: "other"},
		"signing.last_checkpoint: " + good + " must hold a signed checkpoint":  {LastCheckpoint: good},
		"signing.last_checkpoint: " + dir + "/bare must hold":                  {LastCheckpoint: file("bare", bare)},
		"signing.last_checkpoint: open":                                        {LastCheckpoint: filepath.Join(dir, "nothing")},
	} {
		c := config.Default()
		c.Node.DataDir, c.Signing = filepath.Join(dir, "data"), s
		err := checkFiles(c)
		if (err == nil) != (wantErr == "") || err != nil && (!strings.Contains(err.Error(), wantErr) || strings.Contains(err.Error(), "PRIVATE")) {
			t.Errorf("%v, want %q", err, wantErr)
		}
	}
}

// The configured key precedes the node's own keys and sets a new ledger's origin. Its file is never
// written.
func TestConfiguredAndOwnKeys(t *testing.T) {
	dir, fsys := t.TempDir(), vfs.NewOS()
	c := config.Default()
	c.Node.DataDir, c.Signing.KeyFile = filepath.Join(dir, "data"), filepath.Join(dir, "given")
	given, own := ledgerKey(t, "example.com/ledger", 1), ledgerKey(t, "example.com/ledger", 2)
	if err := os.WriteFile(c.Signing.KeyFile, []byte(given.Secret()), 0o600); err != nil {
		t.Fatal(err)
	}
	p, opts := &process{config: c, logs: &logging{Logger: slog.New(slog.DiscardHandler)}}, node.Options{FS: fsys, Dir: c.Node.DataDir}
	if err := p.prepareSigning(&opts); err != nil || opts.Ledger.Origin != given.Origin() || len(opts.Signing.Keys) != 1 {
		t.Fatalf("%v: %+v", err, opts)
	}
	if err := fsys.MkdirAll(c.Node.DataDir); err != nil {
		t.Fatal(err)
	}
	if err := opts.Signing.Store(own); err != nil {
		t.Fatal(err)
	}
	keys := p.rereadKeys(nil)
	if len(keys) != 2 || keys[0].Verifier() != given.Verifier() || keys[1].Verifier() != own.Verifier() {
		t.Errorf("%v", keys)
	}
	if text, err := os.ReadFile(c.Signing.KeyFile); err != nil || string(text) != given.Secret() {
		t.Errorf("the given file has changed: %v", err)
	}
}

// Startup fixes the mode that fsGroup sets, a configuration check leaves it unchanged, and both
// reject a world-readable key.
func TestOwnKeyFileModeIsRestricted(t *testing.T) {
	p := &process{config: config.Default(), logs: &logging{Logger: slog.New(slog.DiscardHandler)}}
	p.config.Node.DataDir = t.TempDir()
	name := filepath.Join(p.config.Node.DataDir, signer.KeyFileName)
	key, err := sign.NewKey("example.com/ledger", rand.NewChaCha8([32]byte{}))
	if err != nil {
		t.Fatal(err)
	}
	for mode, want := range map[os.FileMode]os.FileMode{0o660: 0o600, 0o640: 0o640, 0o664: 0o664} {
		if err := errors.Join(os.WriteFile(name, []byte(key.Secret()), 0o600), os.Chmod(name, mode)); err != nil {
			t.Fatal(err)
		}
		_, err := wiring.SigningOptions(vfs.NewOS(), p.config, nil, nil)
		if info, _ := vfs.NewOS().Stat(name); (err != nil) != (mode == 0o664) || info.Perm != mode {
			t.Errorf("a check of mode %o: %o, %v", mode, info.Perm, err)
		}
		err = p.prepareSigning(&node.Options{FS: vfs.NewOS(), Dir: p.config.Node.DataDir})
		if info, _ := vfs.NewOS().Stat(name); (err != nil) != (mode == 0o664) || info.Perm != want {
			t.Errorf("a start with mode %o: %o, %v", mode, info.Perm, err)
		}
	}
}
