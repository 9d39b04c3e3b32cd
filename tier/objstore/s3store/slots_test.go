package s3store

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestOwnerRecordWaitsForNoUpload(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("ETag", `"1"`)
	}))
	defer server.Close()
	s, err := New(Options{Bucket: "bucket", Endpoint: server.URL, PathStyle: true, AccessKeyID: "id", SecretAccessKey: "secret"})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if !s.slots.TryAcquire(int64(s.opts.Parallel)) {
		t.Fatal("the slots are in use")
	}
	ctx, cancel := context.WithTimeout(t.Context(), s.opts.Timeout)
	defer cancel()
	_, err = s.Replace(ctx, objstore.OwnerName, objstore.BytesBody([]byte("{}")), "1", objstore.PutOptions{})
	if errors.Is(err, context.DeadlineExceeded) {
		t.Fatal("the lease has waited for a slot")
	} else if err != nil {
		t.Fatal(err)
	}
}
