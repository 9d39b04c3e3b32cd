package s3store_test

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/storage/storetest"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tier/objstore/s3store"
	"go.uber.org/goleak"
)

// server is shared by all tests in this package. Each test uses its own prefix.
var server *s3test.Server

// kind selects the S3 server.
var kind = flag.String("s3", s3test.VersityGW, "the S3 server to test against: versitygw, minio, seaweedfs or ceph")

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(run(m))
}

func run(m *testing.M) int {
	dir, err := os.MkdirTemp("", "scribe-s3")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	if server, err = s3test.Run(*kind, dir, 0); err != nil {
		fmt.Fprintln(os.Stderr, "the tests need an S3 server:", err)
		return 1
	}
	defer server.Stop()
	return m.Run()
}

var prefixes atomic.Int64

// options returns the options for an empty store in the server's bucket.
func options() s3store.Options {
	return s3store.Options{
		Bucket: server.Bucket, Prefix: fmt.Sprintf("test-%d", prefixes.Add(1)), Region: server.Region,
		Endpoint: server.Endpoint, PathStyle: true,
		AccessKeyID: server.AccessKey, SecretAccessKey: server.SecretKey,
		PartBytes: 5 << 20, Parallel: 6, Timeout: 10 * time.Second,
	}
}

func open(t testing.TB, opts s3store.Options) *s3store.Store {
	t.Helper()
	s, err := s3store.New(opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// openSerial returns a store with one slot, which a part holds from its first read until its response.
func openSerial(t testing.TB, bucket string) *s3store.Store {
	opts := options()
	opts.Bucket, opts.Parallel = bucket, 1
	return open(t, opts)
}

func TestStore(t *testing.T) {
	ignore := goleak.IgnoreCurrent() // the server's goroutines
	storetest.Run(t, storetest.Kit{
		Open:       func(t testing.TB) objstore.Store { return open(t, options()) },
		OpenSerial: func(t testing.TB) objstore.Store { return openSerial(t, server.Bucket) },
		OpenLocked: func(t testing.TB) objstore.Store {
			opts := options()
			opts.Bucket, opts.LockMode, opts.Retention = server.LockedBucket, "governance", time.Hour
			return open(t, opts)
		},
		Large:        12<<20 + 5,
		ExactUploads: *kind == s3test.MinIO,
	})
	goleak.VerifyNone(t, ignore)
}

// The same guarantees hold in a versioned bucket.
func TestStoreWithVersions(t *testing.T) {
	storetest.Run(t, storetest.Kit{
		Open: func(t testing.TB) objstore.Store {
			opts := options()
			opts.Bucket = server.LockedBucket
			return open(t, opts)
		},
		OpenSerial:   func(t testing.TB) objstore.Store { return openSerial(t, server.LockedBucket) },
		Large:        5<<20 + 1,
		ExactUploads: *kind == s3test.MinIO,
	})
}

func TestIsVersioned(t *testing.T) {
	for bucket, want := range map[string]bool{server.Bucket: false, server.LockedBucket: true} {
		opts := options()
		opts.Bucket = bucket
		s := open(t, opts)
		if _, err := s.Put(t.Context(), "probe", objstore.BytesBody([]byte("x")), objstore.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		if got, err := s.IsVersioned(t.Context(), "probe"); got != want || err != nil {
			t.Errorf("%s: got %t, %v; want %t", bucket, got, err, want)
		}
	}
}

func TestBadBucketOrCredentials(t *testing.T) {
	bad := func(change func(*s3store.Options)) objstore.Store {
		opts := options()
		change(&opts)
		return open(t, opts)
	}
	for _, c := range []struct {
		what  string
		store objstore.Store
		want  error
	}{
		{"no bucket", bad(func(o *s3store.Options) { o.Bucket = "nothere" }), objstore.ErrNoBucket},
		{"a wrong secret", bad(func(o *s3store.Options) { o.SecretAccessKey = "wrong" }), objstore.ErrAccessDenied},
		{"an unknown key id", bad(func(o *s3store.Options) { o.AccessKeyID = "nobody" }), objstore.ErrAccessDenied},
	} {
		ctx := t.Context()
		_, gerr := c.store.Get(ctx, "k", 0, 10)
		_, herr := c.store.Head(ctx, "k")
		_, perr := c.store.Put(ctx, "k", objstore.BytesBody([]byte("x")), objstore.PutOptions{})
		_, lerr := c.store.Put(ctx, "k", objstore.BytesBody(make([]byte, 6<<20)), objstore.PutOptions{})
		_, ierr := c.store.List(ctx, "", "", 0)
		_, uerr := c.store.Uploads(ctx, "", objstore.Upload{}, 0)
		for op, err := range map[string]error{"get": gerr, "head": herr, "put": perr, "large put": lerr, "list": ierr,
			"uploads": uerr, "delete": c.store.Delete(ctx, "k")} {
			if _, again := objstore.Temporary(err); !errors.Is(err, c.want) || errors.Is(err, objstore.ErrNotFound) || again {
				t.Errorf("%s with %s: %v, a retry can help: %v", op, c.what, err, again)
			}
		}
	}
}

func TestOptions(t *testing.T) {
	for what, change := range map[string]func(*s3store.Options){
		"no bucket":        func(o *s3store.Options) { o.Bucket = "" },
		"a bucket path":    func(o *s3store.Options) { o.Bucket = "a/b" },
		"half credentials": func(o *s3store.Options) { o.SecretAccessKey = "" },
		"tiny parts":       func(o *s3store.Options) { o.PartBytes = 1 << 20 },
		"endless parts":    func(o *s3store.Options) { o.Parallel = 1000 },
		"odd prefix":       func(o *s3store.Options) { o.Prefix = "/a/" },
		"endpoint":         func(o *s3store.Options) { o.Endpoint = "localhost:9000" },
		"lock for no time": func(o *s3store.Options) { o.LockMode = "compliance" },
		"unknown lock":     func(o *s3store.Options) { o.LockMode, o.Retention = "maybe", time.Hour },
		"encryption":       func(o *s3store.Options) { o.Encryption = "rot13" },
	} {
		opts := options()
		change(&opts)
		if _, err := s3store.New(opts); !errors.Is(err, objstore.ErrInvalid) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestPreflight(t *testing.T) {
	for _, locked := range []bool{false, true} {
		opts := options()
		if locked {
			opts.Bucket = server.LockedBucket
		}
		s := open(t, opts)
		r, err := objstore.Preflight(t.Context(), s, "node-1", true, nil)
		if err != nil {
			t.Fatal(err)
		}
		want := s.Name() + " has all that is needed"
		if !locked {
			want = s.Name() + " lacks Object Lock"
		}
		if r.String() != want || r.Usable() != locked {
			t.Errorf("%s, usable %v; want %s", r, r.Usable(), want)
		}
		if page, err := s.List(t.Context(), "", "", 0); err != nil || len(page.Objects) > 0 {
			t.Errorf("it left %v, %v", page.Objects, err)
		}
		if page, err := s.Uploads(t.Context(), "", objstore.Upload{}, 0); err != nil || len(page.Uploads) > 0 {
			t.Errorf("it left %v, %v", page.Uploads, err)
		}
	}
	opts := options()
	opts.Bucket = "nothere"
	if r, err := objstore.Preflight(t.Context(), open(t, opts), "node-1", false, nil); !errors.Is(err, objstore.ErrNoBucket) {
		t.Errorf("no bucket: %s, %v", r, err)
	}
	opts = options()
	opts.Endpoint = "http://127.0.0.1:1" // nothing listens there
	_, err := objstore.Preflight(t.Context(), open(t, opts), "node-1", false, nil)
	if _, again := objstore.Temporary(err); !again {
		t.Errorf("no server: %v", err)
	}
}

// TestLockUsesServerClock checks that a rejected delete is reported as locked if the retention has
// only just expired by the server's Date, but not if it expired long ago.
func TestLockUsesServerClock(t *testing.T) {
	opts := options()
	opts.Bucket, opts.LockMode, opts.Retention = server.LockedBucket, "governance", time.Hour
	s := open(t, opts)
	if _, err := s.Put(t.Context(), "k", objstore.BytesBody([]byte("v")), objstore.PutOptions{Sealed: true}); err != nil {
		t.Fatal(err)
	}
	for ahead, locked := range map[time.Duration]bool{0: true, 61 * time.Minute: true, 2 * time.Hour: false} {
		opts.Transport = skewedDateTransport(ahead)
		if err := open(t, opts).Delete(t.Context(), "k"); err == nil || errors.Is(err, objstore.ErrLocked) != locked {
			t.Errorf("%v ahead: %v; locked %v", ahead, err, locked)
		}
	}
}

func TestDefaultRetentionIsReportedAsLock(t *testing.T) {
	opts := options()
	opts.Bucket = "retained"
	if err := server.MakeBucket(t.Context(), opts.Bucket, true); err != nil {
		t.Fatal(err)
	}
	rule := &types.ObjectLockRule{DefaultRetention: &types.DefaultRetention{Mode: types.ObjectLockRetentionModeGovernance, Days: aws.Int32(1)}}
	if _, err := server.Client().PutObjectLockConfiguration(t.Context(), &s3.PutObjectLockConfigurationInput{Bucket: &opts.Bucket,
		ObjectLockConfiguration: &types.ObjectLockConfiguration{ObjectLockEnabled: types.ObjectLockEnabledEnabled, Rule: rule}}); err != nil {
		t.Fatal(err)
	}
	s := open(t, opts)
	if _, err := s.Put(t.Context(), "k", objstore.BytesBody([]byte("v")), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := s.Delete(t.Context(), "k"); !errors.Is(err, objstore.ErrLocked) {
		t.Errorf("delete: %v", err)
	}
}
