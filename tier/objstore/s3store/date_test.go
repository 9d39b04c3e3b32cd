package s3store_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestLockUsesStoreDate(t *testing.T) {
	for date, want := range map[string]string{"Mon, 01 Jan 2024 00:00:00 GMT": "2024-01-31T00:00:01Z", "": ""} {
		for _, size := range []int{1, 6 << 20} { // single and multipart
			asked := make(chan string, 1)
			front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Date", date)
				if until := r.Header.Get("X-Amz-Object-Lock-Retain-Until-Date"); until != "" {
					asked <- until
				}
				s3Error(w, http.StatusNotFound, "NoSuchKey")
			}))
			opts := options()
			opts.Endpoint, opts.LockMode, opts.Retention = front.URL, "compliance", 720*time.Hour
			_, err := open(t, opts).Put(t.Context(), "a", objstore.BytesBody(make([]byte, size)), objstore.PutOptions{Sealed: true})
			front.Close()
			close(asked)
			if got := <-asked; got != want || want == "" && !strings.Contains(err.Error(), "Date header") {
				t.Errorf("Date %q, %d bytes: locked until %q: %v", date, size, got, err)
			}
		}
	}
}

func TestLockDetectedWithWrongClock(t *testing.T) {
	for _, days := range []int{400, -40} {
		opts := options()
		opts.Bucket, opts.LockMode, opts.Retention = server.LockedBucket, "compliance", time.Hour
		opts.Now = func() time.Time { return time.Now().AddDate(0, 0, days) }
		s := open(t, opts)
		if _, err := s.Put(t.Context(), "a", objstore.BytesBody([]byte("a")), objstore.PutOptions{Sealed: true}); err != nil {
			t.Fatal(err)
		}
		if err := s.Delete(t.Context(), "a"); !errors.Is(err, objstore.ErrLocked) {
			t.Errorf("%d days: %v", days, err)
		}
	}
}

// skewedDateTransport shifts the Date of the last response of a rejected Delete. Shifting an
// earlier one would affect the SDK's signing time.
type skewedDateTransport time.Duration

func (d skewedDateTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
	if err == nil && r.Method == http.MethodHead && r.URL.Query().Has("versionId") {
		resp.Header.Set("Date", time.Now().Add(time.Duration(d)).UTC().Format(http.TimeFormat))
	}
	return resp, err
}
