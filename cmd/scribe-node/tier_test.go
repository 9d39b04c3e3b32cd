package main

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

func tierConfig(t *testing.T) config.Config {
	c := config.Default()
	c.Node.DataDir = filepath.Join(t.TempDir(), "data")
	return c
}

func TestTierOptions(t *testing.T) {
	c := tierConfig(t)
	c.Tier.Policy = config.Policy{MinAge: time.Minute, MaxLocalBytes: 5, Interval: time.Second, DeleteAfter: 2 * time.Minute,
		Pins: []string{"a/", "b"}, FetchReads: 7, Watermark: true}
	c.Tier.Uploads, c.Tier.UploadBytesPerSecond = 3, 9
	store := objstore.NewMem(objstore.MemOptions{})
	cold := &coldTier{store: store}
	want := &tier.Options{Store: store, Private: true, MinAge: time.Minute, MaxLocalBytes: 5, Interval: time.Second,
		DeleteAfter: 2 * time.Minute, Pins: [][]byte{[]byte("a/"), []byte("b")}, FetchReads: 7, Uploads: 3, UploadBytesPerSecond: 9,
		Watermark: true}
	got := cold.options(c)
	if !got.SharesDisk() {
		t.Error("the default folder does not share the node's disk")
	}
	got.SharesDisk = nil // Functions are never deeply equal.
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%+v", got)
	}
	// A configured 0 disables instead of selecting the default. Object Lock applies only to S3.
	c.Tier.Policy.FetchReads, c.Tier.S3.ObjectLock = 0, true
	if got := cold.options(c); got.FetchReads >= 0 || got.LockWanted {
		t.Errorf("%+v", got)
	}
	c.Tier.Backend = "s3"
	if got := cold.options(c); !got.LockWanted || got.Private {
		t.Errorf("%+v", got)
	}
	if got := (*coldTier)(nil).options(c); got != nil {
		t.Errorf("a node without a tier: %+v", got)
	}
}

// A node keeps its cold tier in the data directory if it bootstrapped alone, regardless of later
// flags, or if that tier already exists. Other members have none unless a store is configured.
func TestPrivateStore(t *testing.T) {
	peers := []config.Peer{{ID: 1, RaftAddr: "127.0.0.1:9001"}, {ID: 2, RaftAddr: "127.0.0.1:9002"}}
	identity := func(initialMembers string) func(*config.Config) {
		return func(c *config.Config) {
			text := `{"format":1,"node_id":1,"cluster_id":"000102030405060708090a0b0c0d0e0f","instance":"0000000000000001",` +
				`"founding_members":[` + initialMembers + `]}`
			if err := os.MkdirAll(c.Node.DataDir, 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(c.Node.DataDir, "IDENTITY"), []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	founded, joined := identity(`{"node_id":1}`), identity("")
	for what, tc := range map[string]struct {
		change func(*config.Config)
		has    bool
	}{
		"alone":                                 {func(*config.Config) {}, true},
		"initial member":                        {func(c *config.Config) { c.Cluster.Initial = peers }, false},
		"joins":                                 {func(c *config.Config) { c.Cluster.Join = "127.0.0.1:8001" }, false},
		"shared":                                {func(c *config.Config) { c.Cluster.Initial, c.Tier.Dir = peers, t.TempDir() }, true},
		"in S3":                                 {func(c *config.Config) { c.Cluster.Initial, c.Tier.Backend, c.Tier.S3.Bucket = peers, "s3", "b" }, true},
		"no tier":                               {func(c *config.Config) { c.Tier.Backend = "none" }, false},
		"list of 1":                             {func(c *config.Config) { c.Cluster.Initial = peers[:1] }, true},
		"bootstrap":                             {func(c *config.Config) { c.Cluster.Bootstrap = true }, true},
		"bootstrapped alone, join flag ignored": {func(c *config.Config) { founded(c); c.Cluster.Join = "127.0.0.1:8001" }, true},
		"joined, the flag is gone":              {joined, false},
		"bootstrapped with others":              {identity(`{"node_id":1},{"node_id":2}`), false},
		"has one": {func(c *config.Config) {
			joined(c)
			if err := os.Mkdir(filepath.Join(c.Node.DataDir, "cold"), 0o755); err != nil {
				t.Fatal(err)
			}
		}, true},
	} {
		c := tierConfig(t)
		tc.change(&c)
		var log bytes.Buffer
		cold, err := openTier(c, slog.New(slog.NewTextHandler(&log, nil)), prometheus.NewRegistry())
		if err != nil {
			t.Fatal(err)
		}
		if (cold != nil) != tc.has {
			t.Errorf("%s: %v", what, cold)
		}
		logged := strings.Count(log.String(), "\n") == 1 && strings.Contains(log.String(), "level=INFO") &&
			strings.Contains(log.String(), "tier.dir")
		if want := !tc.has && c.Tier.Backend == "dir"; logged != want || !logged && log.Len() > 0 {
			t.Errorf("%s: logged %s", what, &log)
		}
		if err := cold.close(); err != nil {
			t.Error(err)
		}
	}
}

// Reading a missing archive does not create its directory.
func TestMissingArchiveIsNotCreated(t *testing.T) {
	for _, flag := range []string{"--bucket", "--restore-from"} {
		dir := filepath.Join(t.TempDir(), "archive")
		args := []string{flag, dir}
		if flag == "--bucket" {
			args = append(args, "--read-only")
		}
		c, err := config.Load(args, nil, os.ReadFile)
		if err != nil {
			t.Fatal(err)
		}
		c.Node.DataDir = filepath.Join(t.TempDir(), "data")
		cold, err := openTier(c, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := archive.Read(t.Context(), cold.store); !errors.Is(err, objstore.ErrNoBucket) {
			t.Errorf("%s: %v", flag, err)
		}
		if _, err := os.Stat(dir); !os.IsNotExist(err) {
			t.Errorf("%s: %v", flag, err)
		}
		if err := cold.close(); err != nil {
			t.Error(err)
		}
	}
}

// TestOpenTier checks that opening sends no request and creates only the cache, that invalid
// settings are configuration errors, and that closing unregisters the metrics.
func TestOpenTier(t *testing.T) {
	c := tierConfig(t)
	registry := prometheus.NewRegistry()
	var log bytes.Buffer
	logger := slog.New(slog.NewTextHandler(&log, nil))
	for range 2 {
		cold, err := openTier(c, logger, registry)
		if err != nil {
			t.Fatal(err)
		}
		names, err := os.ReadDir(c.Node.DataDir)
		if err != nil || len(names) != 1 || names[0].Name() != "cache" || cold.cache == nil {
			t.Errorf("opening made %v, %v", names, err)
		}
		families, err := registry.Gather()
		if err != nil || len(families) == 0 {
			t.Errorf("%d metrics, %v", len(families), err)
		}
		if err := cold.close(); err != nil {
			t.Error(err)
		}
		if families, err = registry.Gather(); err != nil || len(families) != 0 {
			t.Errorf("closed tier has %d metrics, %v", len(families), err)
		}
	}
	c.Tier.Backend, c.Tier.S3.Bucket, c.Tier.S3.Prefix = "s3", "b", "a//b"
	var wrong *config.Error
	if _, err := openTier(c, logger, registry); !errors.As(err, &wrong) || !strings.Contains(err.Error(), "a//b") {
		t.Errorf("%v", err)
	}
	c.Tier.Backend = "none"
	if cold, err := openTier(c, logger, registry); cold != nil || err != nil || cold.close() != nil {
		t.Errorf("%v, %v", cold, err)
	}
	if log.Len() > 0 {
		t.Errorf("logged %s", &log)
	}
}

// A cache that another process has locked is left alone, and the tier works without it.
func TestCacheLockedByAnotherProcess(t *testing.T) {
	c := tierConfig(t)
	var log bytes.Buffer
	logger := slog.New(slog.NewTextHandler(&log, nil))
	first, err := openTier(c, logger, prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	defer first.close()
	second, err := openTier(c, logger, prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	if second.cache != nil || !strings.Contains(log.String(), "not cached on disk") {
		t.Errorf("cache %v; logged %s", second.cache, &log)
	}
	if err := second.close(); err != nil {
		t.Error(err)
	}
	c.Tier.CacheBytes = 0
	none, err := openTier(c, logger, prometheus.NewRegistry())
	if err != nil || none.cache != nil || none.close() != nil {
		t.Errorf("%+v, %v", none, err)
	}
}

func TestCacheReserve(t *testing.T) {
	c := tierConfig(t)
	c.Storage.DiskReserveBytes, c.Storage.SealBytes = 100, 10
	if got := cacheReserve(c, vfs.NewMem()); got != 240 {
		t.Errorf("%d", got)
	}
	c.Storage.DiskReserveBytes = 0
	if got := cacheReserve(c, vfs.NewMem()); got < 2*(16<<20+c.Storage.WALFileBytes)+40 {
		t.Errorf("%d", got)
	}
}

// flakyStore fails its first reads.
type flakyStore struct {
	objstore.Store
	errs []error
}

func (f *flakyStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	if len(f.errs) > 0 {
		err := f.errs[0]
		f.errs = f.errs[1:]
		return nil, err
	}
	return f.Store.Get(ctx, key, off, n)
}

// Temporary store errors are retried and reported once. Permanent errors are returned.
func TestReadArchiveRetries(t *testing.T) {
	away := &objstore.Error{Op: "get", Key: "latest", Temporary: true, Err: errors.New("slow down")}
	notified := 0
	store := &flakyStore{Store: objstore.NewMem(objstore.MemOptions{}), errs: []error{away, away}}
	take := func(ctx context.Context, retry func(error)) error {
		return retryTemporary(ctx, func(ctx context.Context) error {
			_, err := node.ReadArchive(ctx, node.Options{Tier: &tier.Options{Store: store}})
			return err
		}, retry)
	}
	err := take(t.Context(), func(error) { notified++ })
	if !errors.Is(err, archive.ErrNothingPublished) || notified != 1 || len(store.errs) != 0 {
		t.Errorf("%v, reported %d times", err, notified)
	}
	store.errs = []error{&objstore.Error{Op: "get", Key: "latest", Err: objstore.ErrAccessDenied}}
	if err := take(t.Context(), func(error) { notified++ }); !errors.Is(err, objstore.ErrAccessDenied) || notified != 1 {
		t.Errorf("%v", err)
	}
	ctx, cancel := context.WithCancelCause(t.Context())
	store.errs = []error{away}
	if err := take(ctx, func(error) { cancel(errStop) }); !errors.Is(err, errStop) {
		t.Errorf("%v", err)
	}
}

// A node that is given a store can still read the objects in its default folder, but the new store
// does not appear to have them.
func TestDefaultFolderBecomesFormerStore(t *testing.T) {
	c := tierConfig(t)
	c.Tier.CacheBytes = 0
	open := func() *tier.Options {
		cold, err := openTier(c, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cold.close() })
		return cold.options(c)
	}
	body := objstore.BytesBody([]byte("old"))
	if _, err := open().Store.Put(t.Context(), "segments/a", body, objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	c.Tier.Dir = t.TempDir()
	o := open()
	if o.Former == nil {
		t.Fatal("the default folder is not the former store")
	}
	source, err := o.Ranges.Open(objstore.SealedObject{Name: "segments/a", Bytes: 3, SHA256: body.SHA256}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := source.ReadAt(make([]byte, 3), 0); err != nil {
		t.Error(err)
	}
	if _, _, err := objstore.ReadAll(t.Context(), o.Store, "segments/a", 3); !errors.Is(err, objstore.ErrNotFound) {
		t.Errorf("the new store returns %v", err)
	}
}

func TestLocalLimitNeedsStore(t *testing.T) {
	for settings, isRejected := range map[string]bool{
		"":                   false,
		"--join=127.0.0.1:1": true,
		"--join=127.0.0.1:1 SCRIBE_TIER_DIR=" + t.TempDir(): false,
	} {
		c := loadSettings(t, settings+" SCRIBE_TIER_POLICY_MAX_LOCAL_BYTES=1GiB")
		if err := checkLocalLimit(c); (err != nil) != isRejected {
			t.Errorf("--check-config with %s: %v", settings, err)
		}

		cold, err := openTier(c, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
		if errors.As(err, new(*config.Error)) != isRejected {
			t.Errorf("%s: %v", settings, err)
		}
		if err := cold.close(); err != nil {
			t.Error(err)
		}
	}
}
