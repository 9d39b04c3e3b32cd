package main

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/vfs"
)

// keyChangeBackend applies access key changes like a node, after failing a number of times.
type keyChangeBackend struct {
	fixedKeys
	httpapi.KeyManager
	failures int
	tries    int
}

func (k *keyChangeBackend) ChangeKeys(_ context.Context, _ string, change func(*access.Table) (access.Change, error)) error {
	k.tries++
	if k.tries <= k.failures {
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "node 2 runs an older version"}
	}
	c, err := change(k.keys)
	if err != nil {
		return err
	}
	k.keys = k.keys.With(c.Prefix, 7, c.Key, c.Value)
	return nil
}

// TestFirstKey checks that the key in the file protects an unprotected ledger as soon as possible,
// and leaves a protected one unchanged.
func TestFirstKey(t *testing.T) {
	file, secret := filepath.Join(t.TempDir(), "admin.key"), client.DrawSecret()
	if err := os.WriteFile(file, []byte(secret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	p := &process{config: config.Default(), logs: &logging{Logger: slog.New(slog.NewTextHandler(&log, nil))}, slot: newSlot(1)}
	p.config.Access.AdminKeyFile, p.config.Access.ReservedPrefix = file, "own/"
	hash, err := adminKey(p.config)
	if err != nil {
		t.Fatal(err)
	}
	k := &keyChangeBackend{failures: 2}
	p.slot.setBackend(&httpapi.Backend{Keys: k, Member: &httpapi.Member{Keys: k}})
	p.makeFirstKey(context.Background(), *hash)
	who, err := k.keys.Authenticate(secret, time.Now())
	if err != nil || who.Name != "admin" || who.Role != access.Admin || k.keys.Prefix() != "own/" || k.tries != 3 {
		t.Errorf("%+v, %v, prefix %q after %d tries", who, err, k.keys.Prefix(), k.tries)
	}
	if text := log.String(); !strings.Contains(text, "node 2 runs an older version") || strings.Contains(text, secret) {
		t.Errorf("unexpected log: %s", text)
	}
	before := k.keys
	log.Reset()
	if p.makeFirstKey(context.Background(), *hash); !strings.Contains(log.String(), "the ledger is protected") {
		t.Errorf("after another member added the key, the log has %q", &log)
	}
	p.makeFirstKey(context.Background(), access.Secret{})
	if k.keys != before {
		t.Error("a protected ledger got another first key")
	}
}

// TestKeyFiles checks that an unusable key file is reported before startup, with its setting.
func TestKeyFiles(t *testing.T) {
	dir := t.TempDir()
	for name, tc := range map[string]struct {
		text    string
		mode    os.FileMode
		wantErr string
	}{
		"loose": {client.DrawSecret(), 0o644, "chmod 600"},
		"short": {"scribe_secret", 0o600, "invalid access key"},
		"none":  {"", 0o600, "must contain only an access key"},
	} {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(tc.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(file, tc.mode); err != nil {
			t.Fatal(err)
		}
		var out, errs bytes.Buffer
		code := run([]string{"--check-config", "--admin-key-file", file}, nil, &out, &errs)
		if code != exitConfiguration || !strings.Contains(errs.String(), tc.wantErr) || !strings.Contains(errs.String(), "access.admin_key_file") ||
			strings.Count(errs.String(), "\n") != 1 || strings.Contains(errs.String(), "secret") {
			t.Errorf("%s: exit status %d, %s", name, code, &errs)
		}
	}
}

// Only a node of a protected ledger starts without its admin key file.
func TestMissingAdminKeyFile(t *testing.T) {
	c := config.Default()
	c.Node.DataDir, c.Access.AdminKeyFile = t.TempDir(), filepath.Join(t.TempDir(), "gone")
	for _, protected := range []bool{false, true} {
		if protected {
			if err := identity.MarkKeys(vfs.NewOS(), c.Node.DataDir); err != nil {
				t.Fatal(err)
			}
		}
		if key, err := adminKey(c); key != nil || (err == nil) != protected {
			t.Errorf("protected %v: %v", protected, err)
		}
	}
}

// A restoring node is protected until it has read an archive without access keys.
func TestRestoreIsProtectedUntilKnown(t *testing.T) {
	for _, keys := range []string{"", "encoded keys"} {
		p := &process{config: config.Default(), slot: newSlot(1)}
		p.config.Node.DataDir, p.config.Archive.RestoreFrom = t.TempDir(), "store"
		if err := p.requireKeys(); err != nil || !p.isProtected() {
			t.Fatalf("unprotected before the archive is read: %v", err)
		}
		from := &archive.Published{State: &manifest.State{}}
		from.State.Access = []byte(keys)
		p.endRestoreProtection(from)
		if p.isProtected() != (keys != "") {
			t.Errorf("protected is %v for an archive with the keys %q", p.isProtected(), keys)
		}
	}
}
