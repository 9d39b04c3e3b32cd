package objopen_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/internal/storage/storetest"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

func TestStore(t *testing.T) {
	s3 := config.Default().Tier
	s3.Backend, s3.S3.Bucket, s3.S3.Prefix = "s3", "b", "p/q"
	locked := s3
	locked.S3.ObjectLock = true
	dir := config.Default().Tier
	elsewhere := dir
	elsewhere.Dir = "/mnt/cold"
	for _, c := range []struct {
		tier config.Tier
		name string
	}{
		{s3, "s3://b/p/q"}, {locked, "s3://b/p/q"}, {dir, "dir:/data/cold"}, {elsewhere, "dir:/mnt/cold"},
	} {
		fsys := vfs.NewMem()
		s, err := objopen.Store(c.tier, objopen.Options{FS: fsys, DataDir: "/data"})
		if err != nil || s.Name() != c.name {
			t.Errorf("%s: %v, %v", c.name, s, err)
			continue
		}
		if names, err := fsys.List("/"); err == nil && len(names) > 0 {
			t.Errorf("%s: opening it made %v", c.name, names)
		}
		if err := objopen.Close(s); err != nil {
			t.Error(err)
		}
	}
	none := dir
	none.Backend = "none"
	if s, err := objopen.Store(none, objopen.Options{}); s != nil || err != nil || objopen.Close(s) != nil {
		t.Errorf("%v, %v", s, err)
	}
}

func TestInvalidConfig(t *testing.T) {
	s3 := config.Default().Tier
	s3.Backend, s3.S3.Bucket = "s3", "b"
	for what, change := range map[string]func(*config.Tier){
		"prefix":  func(c *config.Tier) { c.S3.Prefix = "a//b" },
		"bucket":  func(c *config.Tier) { c.S3.Bucket = "a/b" },
		"backend": func(c *config.Tier) { c.Backend = "gcs" },
	} {
		c := s3
		change(&c)
		if s, err := objopen.Store(c, objopen.Options{}); s != nil || !errors.Is(err, objstore.ErrInvalid) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: %v, %v", what, s, err)
		}
	}
	if s, err := openURL("gs://b", s3, objopen.Options{}); s != nil || !errors.Is(err, objstore.ErrInvalid) {
		t.Errorf("%v, %v", s, err)
	}
}

// openURL opens a bucket URL in the same two steps as the commands do.
func openURL(url string, t config.Tier, opts objopen.Options) (objstore.Store, error) {
	t, err := t.At(url)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", objstore.ErrInvalid, err)
	}
	return objopen.Store(t, opts)
}

func TestURL(t *testing.T) {
	for url, name := range map[string]string{"s3://b/p/": "s3://b/p", "dir:/x": "dir:/x", "/x": "dir:/x"} {
		s, err := openURL(url, config.Default().Tier, objopen.Options{FS: vfs.NewMem()})
		if err != nil || s.Name() != name {
			t.Errorf("%s: %v, %v", url, s, err)
		}
	}
	s, err := openURL("/nowhere", config.Default().Tier, objopen.Options{FS: vfs.NewMem(), Existing: true})
	if s != nil || !errors.Is(err, objstore.ErrNoBucket) {
		t.Errorf("%v, %v", s, err)
	}
	if advice := objstore.Advice(err); !strings.Contains(advice, "tier.dir") {
		t.Errorf("the advice for %v is %q", err, advice)
	}
}

// TestFolder runs the conformance suite on a lazily opened folder store.
func TestFolder(t *testing.T) {
	storetest.Run(t, storetest.Kit{Large: 150_000, Open: func(t testing.TB) objstore.Store {
		s, err := objopen.Store(config.Default().Tier, objopen.Options{FS: vfs.NewMem(), DataDir: "/data"})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}})
}

// TestFolderAvailableLater checks that every method fails, never with "not found", while the
// directory cannot be created, and works once it can.
func TestFolderAvailableLater(t *testing.T) {
	fsys := vfs.NewMem()
	f, err := fsys.Create("/mnt") // a file blocks the parent directory
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	c := config.Default().Tier
	c.Dir = "/mnt/cold"
	s, err := objopen.Store(c, objopen.Options{FS: fsys})
	if err != nil {
		t.Fatal(err)
	}
	ctx := t.Context()
	body := objstore.BytesBody([]byte("x"))
	calls := map[string]func() error{
		"put":     func() error { _, err := s.Put(ctx, "k", body, objstore.PutOptions{}); return err },
		"replace": func() error { _, err := s.Replace(ctx, "r", body, "", objstore.PutOptions{}); return err },
		"get": func() error {
			r, err := s.Get(ctx, "k", 0, objstore.Rest)
			if err != nil {
				return err
			}
			return r.Close()
		},
		"head":    func() error { _, err := s.Head(ctx, "k"); return err },
		"list":    func() error { _, err := s.List(ctx, "", "", 0); return err },
		"uploads": func() error { _, err := s.Uploads(ctx, "", objstore.Upload{}, 0); return err },
		"abort":   func() error { return s.AbortUpload(ctx, objstore.Upload{Key: "k", ID: "1"}) },
		"delete":  func() error { return s.Delete(ctx, "k") },
	}
	for name, call := range calls {
		var typed *objstore.Error
		if err := call(); !errors.As(err, &typed) || errors.Is(err, objstore.ErrNotFound) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := fsys.Remove("/mnt"); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"put", "replace", "get", "head", "list", "uploads", "delete"} {
		if err := calls[name](); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestFolderIsAwaited checks that Options.AwaitDir does not create the directory and uses it once
// it exists.
func TestFolderIsAwaited(t *testing.T) {
	fsys := vfs.NewMem()
	c := config.Default().Tier
	c.Dir = "/mnt/cold"
	s, err := objopen.Store(c, objopen.Options{FS: fsys, AwaitDir: true})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if _, err := s.Head(t.Context(), "k"); !errors.Is(err, objstore.ErrNoBucket) {
			t.Error(err)
		}
		if _, err := s.Put(t.Context(), "k", objstore.BytesBody(nil), objstore.PutOptions{}); !errors.Is(err, objstore.ErrNoBucket) {
			t.Error(err)
		}
	}
	if names, err := fsys.List("/"); err == nil && len(names) > 0 {
		t.Errorf("%v were made", names)
	}
	if err := fsys.MkdirAll("/mnt/cold"); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Head(t.Context(), "k"); !errors.Is(err, objstore.ErrNotFound) {
		t.Error(err)
	}
}
