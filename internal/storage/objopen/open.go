package objopen

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/folder"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tier/objstore/s3store"
	"github.com/scribe-ledger/scribe/vfs"
)

// Options holds the settings that are not part of the configuration. Zero values select the
// defaults.
type Options struct {
	FS      vfs.FS // file system for the dir backend; default: the OS
	DataDir string // parent of the dir backend's default directory, "cold"
	// Existing makes opening fail with objstore.ErrNoBucket if the directory does not exist. It is
	// meant for read-only users. By default the directory is created on the first put.
	Existing bool
	// AwaitDir lets the store open without its directory, and keeps the store from creating the
	// directory. Every operation fails with objstore.ErrNoBucket until the directory exists.
	AwaitDir bool
	// Patient makes a bucket wait as long as its server asks, and repeat a request several times. It
	// is meant for commands. By default a request is repeated once, because a client may be waiting.
	Patient bool
	// Parallel limits the bodies that a bucket's client sends at a time. The default suits the parts of segments.
	Parallel int
	// Now is the clock for retention and for the folder store's objects. The default is the system
	// clock.
	Now func() time.Time
}

// KeyStoreParallel is Options.Parallel for a key store. Its objects are tiny, and package subject has its
// own limit on requests.
const KeyStoreParallel = 64

// Store returns the configured store, or nil for backend none. An error that wraps
// objstore.ErrInvalid indicates a configuration mistake.
func Store(t config.Tier, opts Options) (objstore.Store, error) {
	switch t.Backend {
	case "none":
		return nil, nil
	case "s3":
		s, err := s3store.New(s3Options(t.S3, opts))
		if err != nil {
			return nil, err
		}
		RenewCredentials(s, t, nil)
		return s, nil
	case "dir":
		return newFolder(t.Dir, opts)
	}
	return nil, fmt.Errorf("%w: unknown tier.backend %q", objstore.ErrInvalid, t.Backend)
}

// Close closes a store opened by this package. s may be nil.
func Close(s objstore.Store) error {
	if c, ok := s.(io.Closer); ok {
		return c.Close()
	}
	return nil
}

func s3Options(s config.S3, opts Options) s3store.Options {
	o := s3store.Options{Bucket: s.Bucket, Prefix: s.Prefix, Region: s.Region, Endpoint: s.Endpoint,
		PathStyle: s.PathStyle, AccessKeyID: s.AccessKeyID, SecretAccessKey: s.SecretAccessKey.Reveal(),
		StorageClass: s.StorageClass, Encryption: s.SSE, KMSKeyID: s.SSEKMSKeyID, PartBytes: s.PartBytes,
		Parallel: opts.Parallel, Now: opts.Now, Hint: s.IgnoredEndpoint}
	o.Retry = retryPolicy(opts.Patient)
	if s.ObjectLock {
		o.LockMode, o.Retention = s.ObjectLockMode, s.ObjectLockRetention
	}
	return o
}

// retryPolicy returns the policy for the single requests of one store. Callers may retry a whole
// operation too, so the budget keeps the two from multiplying in an outage.
func retryPolicy(isPatient bool) objstore.Retry {
	if isPatient {
		return objstore.Retry{Tries: 5, Budget: objstore.NewBudget(100, 1)}
	}
	// The short delay also keeps a write close to the check of ownership that has permitted it.
	return objstore.Retry{Tries: 2, MaxDelay: 2 * time.Second, Budget: objstore.NewBudget(10, 0.5)}
}

func newFolder(root string, opts Options) (objstore.Store, error) {
	if opts.FS == nil {
		opts.FS = vfs.NewOS()
	}
	if root == "" {
		root = config.ColdDir(opts.DataDir)
	}
	dirOpts := objstore.DirOptions{Existing: opts.Existing || opts.AwaitDir, Now: opts.Now}
	if opts.Existing {
		return folder.Open(context.Background(), opts.FS, root, dirOpts)
	}
	return folder.New(opts.FS, root, dirOpts), nil
}
