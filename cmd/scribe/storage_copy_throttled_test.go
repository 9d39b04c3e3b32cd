package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// TestCopyThroughThrottledBucket copies an archive into a bucket that fails the first of each request,
// and out of it again. A failed put takes effect.
func TestCopyThroughThrottledBucket(t *testing.T) {
	s, server := newArchiveFixture(t), s3test.Start(t)
	target, err := url.Parse(server.Endpoint)
	if err != nil {
		t.Fatal(err)
	}
	proxy := testkit.NewProxy(target)
	var seen sync.Map
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, isRepeated := seen.LoadOrStore(r.Method+r.URL.String(), true)
		if isRepeated {
			proxy.ServeHTTP(w, r)
			return
		}
		proxy.ServeHTTP(httptest.NewRecorder(), r)
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = io.WriteString(w, "<Error><Code>SlowDown</Code></Error>")
	}))
	defer front.Close()
	env := &environment{environ: append(server.Environ(), "SCRIBE_TIER_S3_ENDPOINT="+front.URL)}
	var from objstore.Store = s.store
	for _, place := range []string{"s3://" + server.Bucket + "/copy", t.TempDir()} {
		to, err := env.openOrCreateBucket(place)
		if err != nil {
			t.Fatal(err)
		}
		defer objopen.Close(to)
		copied, err := archive.Copy(t.Context(), from, to, archive.CopyOptions{Scratch: backup.NewScratch})
		if err != nil || len(copied.Failed) > 0 || copied.Published.Version != s.Version {
			t.Fatalf("to %s: %+v, %v", place, copied, err)
		}
		from = to
	}
	if _, isProxied := seen.Load("PUT/" + server.Bucket + "/copy/latest?x-id=PutObject"); !isProxied {
		t.Error("the copy has bypassed the proxy")
	}
}
