package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/term"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/awskms"
	"github.com/scribe-ledger/scribe/internal/security/masterkey"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// environment gives commands access to the process and the machine. Tests substitute its fields.
type environment struct {
	known knownLedgers // the ledgers that scribe verify remembers

	stdin       io.Reader
	stderr      io.Writer
	getenv      func(string) string
	environ     []string // all variables, for object store settings
	isTerminal  func(any) bool
	fs          vfs.FS                               // for state files and offline commands
	lock        func(name string) (io.Closer, error) // takes a shared lock on an existing file
	readSecret  func() ([]byte, error)               // reads from the terminal without echo
	interrupted <-chan struct{}                      // closed when a signal arrives
	statusTicks <-chan time.Time                     // paces the status line; nil disables it
	log         *stderrLog                           // queues stderr for a command that keeps running; nil disables that

	wrapBucket func(objstore.Store) objstore.Store // intercepts the results of openBucket; may be nil

	answerKeeper *client.Client // the client that was given --answer-log, if any
	drainTime    atomic.Int64   // the nanoseconds that a server needs to finish its calls after a signal

	endpointWarning sync.Once // a command can open several buckets
}

// readHidden reads a line from the terminal without echo. It restores echo even after an interrupt.
func (env *environment) readHidden() ([]byte, error) {
	fd := int(os.Stdin.Fd())
	before, err := term.GetState(fd)
	if err != nil {
		return nil, err
	}
	line, err := readInterruptibly(env.interrupted, func() ([]byte, error) { return term.ReadPassword(fd) })
	return line, errors.Join(err, term.Restore(fd, before))
}

// awaitText is an interruptible readText, for files that may be pipes.
func (env *environment) awaitText(name string, limit int) (string, error) {
	return readInterruptibly(env.interrupted, func() (string, error) { return readText(name, limit) })
}

// awaitValue returns the value that args specify: a literal, a file or standard input. It can be
// interrupted.
func (env *environment) awaitValue(args []string) ([]byte, error) {
	return readInterruptibly(env.interrupted, func() ([]byte, error) { return env.readValue(args) })
}

// awaitFile is like awaitValue for a command whose argument is always a file, or - for standard input.
func (env *environment) awaitFile(args []string) ([]byte, error) {
	if len(args) > 0 && args[0] != "-" {
		args = []string{"@" + strings.TrimPrefix(args[0], "@")}
	}
	return env.awaitValue(args)
}

func (env *environment) readValue(args []string) ([]byte, error) {
	switch {
	case len(args) == 0 && env.isTerminal(env.stdin):
		return nil, &usageError{"put requires a value: VALUE, @FILE, or - for standard input"}
	case len(args) == 0 || args[0] == "-" || args[0] == "@/dev/stdin":
		// Only a read of env.stdin keeps the status line away from what the user types.
		return readAll(env.stdin, "standard input")
	case strings.HasPrefix(args[0], "@"):
		f, err := os.Open(args[0][1:])
		if err != nil {
			return nil, err
		}
		defer f.Close()
		return readAll(f, f.Name())
	}
	return []byte(args[0]), nil
}

func readAll(r io.Reader, name string) ([]byte, error) {
	value, err := io.ReadAll(io.LimitReader(r, maxValueBytes+1))
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", name, err)
	}
	if len(value) > maxValueBytes {
		return nil, errors.New(name + " exceeds 64 MiB, the maximum size of a value or batch")
	}
	return value, nil
}

// loadStore returns the settings of the object store at url. Those that the URL lacks are loaded as for a node.
func (env *environment) loadStore(url string) (config.Config, error) {
	c, err := config.LoadStore(url, env.environ, config.ReadFile)
	if err != nil {
		return c, &usageError{err.Error()}
	}

	if warning := c.Tier.EndpointWarning(); warning != "" {
		env.endpointWarning.Do(func() { fmt.Fprintln(env.stderr, "scribe: warning:", warning) })
	}
	return c, nil
}

// openBucket opens the existing object store at url.
func (env *environment) openBucket(url string) (objstore.Store, error) {
	c, err := env.loadStore(url)
	if err != nil {
		return nil, err
	}
	store, err := objopen.Store(c.Tier, objopen.Options{FS: vfs.Portable(vfs.NewOS()), Patient: true, Existing: true})
	if errors.Is(err, objstore.ErrNoBucket) { // only a folder is checked when it is opened
		err = fmt.Errorf("folder %s does not exist or is not mounted: %w", c.Tier.Dir, objstore.ErrNoBucket)
	}
	if err == nil && env.wrapBucket != nil {
		store = env.wrapBucket(store)
	}
	return store, err
}

// openKeyStore opens the key store for reading the archive at url, or returns nil if the node
// settings in the environment have no master key. If they name no key store and the archive is a backup
// with subject keys, it uses those.
func (env *environment) openKeyStore(ctx context.Context, url string, archive objstore.Store) (*wiring.KeyStore, error) {
	c, err := config.LoadStore(url, env.environ, config.ReadFile)
	if err != nil || !c.Erasure.HasMasterKey() {
		return nil, err
	}
	var record keybackup.Record
	if c.Erasure.IsPrivate() {
		if record, err = keybackup.ReadRecord(ctx, archive); err != nil {
			return nil, err
		}
	}
	var objects objstore.Store
	if record.IsComplete() {
		objects, err = keybackup.Opener(env.openBucket).Recorded(archive, record.Place)
	} else {
		objects, err = objopen.Store(c.KeyStore(), objopen.Options{Patient: true, AwaitDir: true, Parallel: objopen.KeyStoreParallel})
	}
	if err != nil {
		return nil, err
	}
	// The key service is called only if the command reads a value that has a subject. The wait outlasts
	// the first attempt, which yields the other lines if one hangs.
	return wiring.NewKeyStore(c.Erasure, objects, masterkey.Options{DecryptKMS: awskms.Decrypt, Wait: 2 * masterkey.Timeout})
}

// loadOwnStores loads the settings of a node's archive and key store.
func (env *environment) loadOwnStores() (config.Config, error) {
	return config.LoadOwnStores(env.environ, config.ReadFile)
}

// openOrCreateBucket is like openBucket, but the store does not have to exist yet.
func (env *environment) openOrCreateBucket(url string) (objstore.Store, error) {
	c, err := env.loadStore(url)
	if err != nil {
		return nil, err
	}
	return objopen.Store(c.Tier, objopen.Options{FS: vfs.Portable(vfs.NewOS()), Patient: true})
}
