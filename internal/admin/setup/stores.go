package setup

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Stores holds the locations of a cluster's archive and key store, and how to reach them.
type Stores struct{ Archive, Keys config.Tier }

// StoresOf returns the stores in a node's settings.
func StoresOf(c config.Config) Stores {
	return Stores{Archive: c.Tier, Keys: config.Tier{Backend: c.Erasure.Backend, Dir: c.Erasure.Dir, S3: c.Erasure.S3}}
}

// At returns the stores at two URLs, with the endpoints, regions and credentials of s.
func (s Stores) At(archiveURL, keysURL string) (Stores, error) {
	archive, err := locate(s.Archive, archiveURL)
	if err != nil {
		return Stores{}, fmt.Errorf("--archive: %w", err)
	}
	keys, err := locate(s.Keys, keysURL)
	if err != nil {
		return Stores{}, fmt.Errorf("--key-store: %w", err)
	}
	return Stores{Archive: archive, Keys: keys}, nil
}

// UsesCredentialChain reports whether the nodes must find credentials for S3 on their machines.
func (s Stores) UsesCredentialChain() bool {
	lacksCredentials := func(t config.Tier) bool { return t.Backend == "s3" && t.S3.AccessKeyID == "" }
	return lacksCredentials(s.Archive) || lacksCredentials(s.Keys)
}

// locate returns the store at url, with the other settings of base. Unlike base.At, it keeps nothing
// of the previous location, which a node would reject as a setting without effect.
func locate(base config.Tier, url string) (config.Tier, error) {
	base.Dir, base.S3.Bucket, base.S3.Prefix = "", "", ""
	store, err := base.At(url)
	if err != nil || store.Backend != "dir" {
		return store, err
	}

	// A bucket's name without s3:// would otherwise become a folder that no two nodes share.
	if !filepath.IsAbs(store.Dir) {
		return config.Tier{}, fmt.Errorf("%q is neither s3://bucket/prefix nor the absolute path of a shared folder", url)
	}
	return store, nil
}

// A StoreError indicates that a store could not be reached or used. With other credentials, or from
// another machine, it might work.
type StoreError struct {
	Use string // such as "archive"
	Err error
}

func (e *StoreError) Error() string {
	return fmt.Sprintf("cannot use the %s: %s", e.Use, objstore.Describe(e.Err))
}

func (e *StoreError) Unwrap() error { return e.Err }

var errNotEmpty = errors.New("is not empty, and may belong to another ledger; choose an unused prefix")

// check returns an error unless both stores are empty, and have what a node needs.
func (s Stores) check(ctx context.Context) error {
	err := checkNewStore(ctx, "archive", s.Archive, func(store objstore.Store) error {
		return checkArchive(ctx, store, s.Archive.S3.ObjectLock)
	})
	if err != nil {
		return err
	}
	return checkNewStore(ctx, "key store", s.Keys, func(store objstore.Store) error { return checkKeyStore(ctx, store) })
}

// checkNewStore checks that a store is empty. It then calls probe, which may write to the store.
func checkNewStore(ctx context.Context, use string, t config.Tier, probe func(objstore.Store) error) error {
	store, err := objopen.Store(t, objopen.Options{Existing: true})
	if errors.Is(err, objstore.ErrNoBucket) {
		// The nodes create a folder. If its parent is missing too, the share is probably not mounted.
		return checkWritable(use, filepath.Dir(filepath.Clean(t.Dir)))
	}
	if err != nil {
		return &StoreError{use, err}
	}
	defer objopen.Close(store)

	page, err := store.List(ctx, "", "", 0)
	if err != nil {
		return &StoreError{use, err}
	}
	for _, object := range page.Objects {
		// A bucket's default retention keeps the objects of an earlier check.
		if !strings.HasPrefix(object.Key, objstore.ScratchPrefix) {
			return fmt.Errorf("the %s %s %w", use, t.Place(), errNotEmpty)
		}
	}

	if t.Backend == "dir" {
		// A probe would create folders that belong to this user, in which the nodes could not write.
		return checkWritable(use, t.Dir)
	}
	if err := probe(store); err != nil {
		return &StoreError{use, err}
	}
	return nil
}

// checkWritable returns an error unless a file can be created in dir.
func checkWritable(use, dir string) error {
	file, err := os.CreateTemp(dir, ".scribe-init-")
	if err != nil {
		// The cause is in a PathError, whose temporary name would only confuse.
		return &StoreError{use, fmt.Errorf("cannot write to %s: %w; mount that folder, or name another store", dir, errors.Unwrap(err))}
	}
	return errors.Join(file.Close(), os.Remove(file.Name()))
}

// checkArchive runs the test that a node runs before its first upload.
func checkArchive(ctx context.Context, store objstore.Store, wantsLock bool) error {
	report, err := objstore.Preflight(ctx, store, "init-"+rand.Text(), wantsLock, nil)
	if err != nil {
		return err
	}
	if !report.Usable() {
		return errors.New(report.String())
	}
	return nil
}

// checkKeyStore runs the test that a node runs before it stores the first key.
func checkKeyStore(ctx context.Context, store objstore.Store) error {
	throwaway, err := subject.ParseMasterKeys(subject.NewMasterKey())
	if err != nil {
		return err
	}

	keys := subject.New(subject.Options{Store: subject.Store{Objects: store, Master: func() *subject.MasterKeys { return throwaway }}})
	if err := keys.WithProbe(ctx, func(*subject.Probe) error { return nil }); err != nil {
		return fmt.Errorf("%s: %w", store.Name(), err)
	}
	return nil
}

// checkBackup returns an error unless a store has something to restore.
func checkBackup(ctx context.Context, t config.Tier) error {
	store, err := objopen.Store(t, objopen.Options{Existing: true})
	if err != nil {
		return &StoreError{"backup", err}
	}
	defer objopen.Close(store)

	_, err = archive.ReadLatest(ctx, store)
	if errors.Is(err, archive.ErrNothingPublished) {
		return fmt.Errorf("%s contains no completed backup; specify the DEST of scribe backup", t.Place())
	}
	if err != nil {
		return &StoreError{"backup", err}
	}
	return nil
}
