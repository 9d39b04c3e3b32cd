package embedded

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"sync"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/security/masterkey"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// ErrInUse indicates that another ledger, in this process or another, has the directory open.
var ErrInUse = errors.New("the directory is in use")

// Open opens the ledger in dir, or creates one if dir is empty or does not exist. It returns once
// the ledger is ready and its checkpoint is verified. The caller must close the client.
//
// Open rejects these directories without changing them:
//
//   - one that is in use ([ErrInUse]), or that holds other files but no ledger;
//   - that of a cluster member, or of a node in a region;
//   - one whose ledger uses an object store or a signing key outside the directory;
//   - one that is protected by access keys, unless [WithAccessKey] is given.
//
// On Windows, Open returns an error that wraps [errors.ErrUnsupported].
func Open(dir string, opts ...Option) (*client.Client, error) {
	if runtime.GOOS == "windows" { // there, vfs maps a file by copying it, so the log would miss its own writes
		return nil, fmt.Errorf("embedded: a ledger in a directory does not run on Windows: %w; run the program in WSL, "+
			"or connect to a node with client.New", errors.ErrUnsupported)
	}
	if dir == "" {
		return nil, errors.New("embedded: Open needs a directory; for a ledger without files, use OpenMemory")
	}
	dir, err := filepath.Abs(dir) // the program may change its working directory
	if err != nil {
		return nil, fmt.Errorf("embedded: %w", err)
	}
	return open(vfs.NewOS(), dir, opts, nil)
}

// OpenMemory creates a ledger that exists only in memory, for tests and experiments. It behaves like
// a ledger from [Open], and its content is lost when the client is closed.
func OpenMemory(opts ...Option) (*client.Client, error) {
	return open(vfs.NewMem(), "memory", opts, useSmallLogFiles)
}

// useSmallLogFiles shrinks the log files for a vfs.Mem, where the cost of a sync grows with the
// size of the file.
func useSmallLogFiles(c *config.Config) { c.Storage.WALFileBytes = 128 << 10 }

// open opens a ledger with the default configuration, which adjust may change if it is not nil.
func open(fsys vfs.FS, dir string, opts []Option, adjust func(*config.Config)) (_ *client.Client, err error) {
	defer func() {
		if errors.Is(err, vfs.ErrLocked) {
			err = fmt.Errorf("%w: %w; close the other client or stop that process", ErrInUse, err)
		}
		if err != nil {
			err = fmt.Errorf("embedded: %w", err)
		}
	}()
	s, err := newSettings(opts)
	if err != nil {
		return nil, err
	}
	c, err := config.Load(nil, nil, os.ReadFile) // reads only the memory limit
	if err != nil {
		return nil, err
	}
	c.Node.DataDir = dir
	if adjust != nil {
		adjust(&c)
	}
	self, err := inspectDirectory(fsys, dir, s)
	if err != nil {
		return nil, err
	}
	c.Erasure.MasterKeyFile, c.Erasure.MasterKeyCommand = s.masterKeyFile, s.masterKeyCommand
	c.Signing.WrapKey = s.wrapsKey || signer.HasWrappedKeys(fsys, dir)
	keys, err := openKeyStore(fsys, c)
	if err != nil {
		return nil, err
	}
	l, err := startLedger(fsys, c, self, keys, s.logger)
	if err != nil {
		return nil, err
	}
	connected, err := connect(l, s)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("data directory %s: %w", dir, err), l.close())
	}

	// This follows the checks of connect, so that an Open that is rejected exposes nothing.
	if s.hasErasures && l.node.WithholdsValues() {
		if err := l.node.MarkChecklist(context.Background(), checklist.ErasuresDone); err != nil {
			return nil, errors.Join(fmt.Errorf("data directory %s: %w", dir, err), connected.Close())
		}
	}
	return connected, nil
}

// openKeyStore returns the key store in the data directory, or nil without a master key. It waits for
// the key service, because an embedded ledger has no health report through which it could explain a
// delay.
func openKeyStore(fsys vfs.FS, c config.Config) (*wiring.KeyStore, error) {
	if !c.Erasure.HasMasterKey() && c.Signing.WrapKey {
		return nil, errors.New("a wrapped signing key needs the master key; use WithMasterKeyFile or WithMasterKeyCommand")
	}
	if !c.Erasure.HasMasterKey() {
		return nil, nil
	}
	// The folder comes last, because an invalid key must leave the directory unchanged.
	keys, err := wiring.NewKeyStore(c.Erasure, nil, masterkey.Options{Wait: masterkey.Timeout})
	if err != nil {
		return nil, err
	}
	defer keys.Close()
	keys.Source.Await(context.Background())
	if keys.Master() == nil {
		return nil, keys.Source.Problem()
	}
	keys.Objects, err = objstore.NewDir(fsys, c.KeyStore().Dir, objstore.DirOptions{})
	return keys, err
}

// connect returns a client that has verified the ledger's checkpoint.
func connect(l *localLedger, s settings) (*client.Client, error) {
	if !s.isPinned {
		s.verifiers = l.node.SigningStatus().Keys[:1] // the newest, which never expires
	}
	var c *client.Client
	closeOnce := sync.OnceValue(func() (err error) {
		if s.stateFile != "" && l.checkOpen() == nil {
			err = pinAll(c, l.node)
		}
		if err = errors.Join(err, l.close()); err != nil {
			return fmt.Errorf("embedded: the ledger did not stop cleanly: %w", err)
		}
		return nil
	})
	// The endpoint is never dialed. With a loopback name, the client agrees to send an access key.
	c, err := client.New([]string{"http://localhost"}, client.Options{
		HTTPClient: &http.Client{Transport: l}, Name: "the embedded ledger", Sleep: l.sleep, OnClose: closeOnce,
		Key: s.accessKey, Verifiers: s.verifiers, StateFile: s.stateFile, UnprovenWrites: s.unprovenWrites,
	})
	if err != nil {
		return nil, err
	}
	if err = pinAll(c, l.node); s.acceptsLoss && errors.As(err, new(*client.LostTailError)) {
		if _, err = c.AcceptLoss(context.Background()); err == nil {
			err = pinAll(c, l.node)
		}
	}
	if err != nil {
		return nil, err
	}
	// This request rejects an unknown access key. A valid access key may not be allowed to make the
	// request, so "forbidden" is ignored.
	if _, err := c.Checkpoint(context.Background()); err != nil && !client.IsCode(err, client.CodeForbidden) {
		return nil, err
	}
	return c, nil
}
