package s3store_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tier/objstore/s3store"
)

// retryingStore is like proxiedStore, with three attempts per request and no waits.
func retryingStore(t *testing.T, handler func(http.ResponseWriter, *http.Request, http.Handler)) *s3store.Store {
	opts := proxiedOptions(t, handler)
	opts.Timeout, opts.Retry = time.Minute, objstore.Retry{Tries: 3, Sleep: noSleep}
	return open(t, opts)
}

func reject(w http.ResponseWriter, r *http.Request, status int, code string) {
	_, _ = io.Copy(io.Discard, r.Body)
	s3Error(w, status, code)
}

// everyOther reports true for the first, third and further odd occurrences of each request.
type everyOther struct{ failed sync.Map }

func (e *everyOther) shouldFail(r *http.Request) bool {
	request := r.Method + r.URL.String() + r.Header.Get("Content-Md5")
	_, hasFailed := e.failed.LoadAndDelete(request)
	if !hasFailed {
		e.failed.Store(request, true)
	}
	return !hasFailed
}

func TestEveryRequestSurvivesOneFailure(t *testing.T) {
	failures := map[int]string{503: "SlowDown", 500: "InternalError", 429: "TooManyRequests", 409: "OperationAborted"}
	for status, code := range failures {
		t.Run(code, func(t *testing.T) {
			var requests everyOther
			s := retryingStore(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				// The concurrent uploads of the probe look alike, and parts have their own retries.
				isExempt := strings.Contains(r.URL.Path, "parts-race") || r.URL.Query().Has("partNumber")
				if !isExempt && requests.shouldFail(r) {
					reject(w, r, status, code)
					return
				}
				next.ServeHTTP(w, r)
			})
			ctx := t.Context()
			report, err := objstore.Preflight(ctx, s, "n", true, noSleep)
			if err != nil || !report.ConditionalPuts || !report.Replaces || !report.Ranges || !report.Lists || len(report.Left) > 0 {
				t.Errorf("preflight: %+v, %v", report, err)
			}
			_, put := s.Put(ctx, "k", objstore.BytesBody(make([]byte, 6<<20)), objstore.PutOptions{})
			_, head := s.Head(ctx, "k")
			_, uploads := s.Uploads(ctx, "", objstore.Upload{}, 0)
			_, hidden := s.ListHidden(ctx, "")
			if err := errors.Join(put, head, uploads, hidden, s.Delete(ctx, "k")); err != nil {
				t.Error(err)
			}
		})
	}
}

// The first attempt of each write takes effect, but the store does not learn that.
func TestRepeatedWriteRecognizesItsObject(t *testing.T) {
	for what, fail := range map[string]func(http.ResponseWriter){
		"500":         func(w http.ResponseWriter) { s3Error(w, 500, "InternalError") },
		"no response": func(http.ResponseWriter) { panic(http.ErrAbortHandler) },
	} {
		var requests everyOther
		s := retryingStore(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			isWrite := isCompletion(r) || (r.Method == http.MethodPut && !r.URL.Query().Has("partNumber"))
			if isWrite && requests.shouldFail(r) {
				next.ServeHTTP(httptest.NewRecorder(), r)
				fail(w)
				return
			}
			next.ServeHTTP(w, r)
		})
		ctx, opts := t.Context(), objstore.PutOptions{Metadata: objstore.Metadata{"a": "b"}}
		first, err := s.Put(ctx, "k", objstore.BytesBody([]byte("first")), opts)
		if err != nil {
			t.Fatalf("%s: put: %v", what, err)
		}
		if _, err := s.Replace(ctx, "k", objstore.BytesBody([]byte("second")), first.ETag, opts); err != nil {
			t.Errorf("%s: replace: %v", what, err)
		}
		if _, err := s.PutInParts(ctx, "parts", objstore.BytesBody([]byte("v")), opts); err != nil {
			t.Errorf("%s: upload: %v", what, err)
		}
		other := objstore.BytesBody([]byte("others"))
		if _, err := s.Put(ctx, "k", other, opts); !errors.Is(err, objstore.ErrExists) {
			t.Errorf("%s: put of a taken name: %v", what, err)
		}
		if _, err := s.Replace(ctx, "k", other, first.ETag, opts); !errors.Is(err, objstore.ErrChanged) {
			t.Errorf("%s: replace of a changed object: %v", what, err)
		}
	}
}

// An object with the same declared content was there before the write that is repeated.
func TestRepeatedWriteDoesNotClaimEarlierObject(t *testing.T) {
	var requests everyOther
	var isCorrupt atomic.Bool
	content := []byte("content")
	s := retryingStore(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		switch {
		case r.Method == http.MethodPut && requests.shouldFail(r):
			reject(w, r, 503, "SlowDown")
		case r.Method == http.MethodGet && isCorrupt.Load():
			next.ServeHTTP(upperCaseWriter{w}, r)
		default:
			next.ServeHTTP(w, r)
		}
	})
	if _, err := s.Put(t.Context(), "k", objstore.BytesBody(content), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	if overwrites, err := objstore.ProbeOverwrite(t.Context(), s, "k", content); overwrites || err != nil {
		t.Errorf("the probe reports that the store overwrites: %v, %v", overwrites, err)
	}
	isCorrupt.Store(true)
	if _, err := s.Put(t.Context(), "k", objstore.BytesBody(content), objstore.PutOptions{}); !errors.Is(err, objstore.ErrExists) {
		t.Errorf("put over a corrupt copy: %v", err)
	}
}

type upperCaseWriter struct{ http.ResponseWriter }

func (w upperCaseWriter) Write(p []byte) (int, error) {
	return w.ResponseWriter.Write(bytes.ToUpper(p))
}

func TestWaitsBetweenAttempts(t *testing.T) {
	const limit = 10 * time.Second
	for _, c := range []struct {
		status     int
		retryAfter string
		want       []time.Duration
	}{
		{429, "", []time.Duration{time.Second, time.Second}},
		{503, "10", []time.Duration{limit, limit}},
		{503, "11", nil},
		{403, "1", nil},
	} {
		opts := proxiedOptions(t, func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
			w.Header().Set("Retry-After", c.retryAfter)
			reject(w, r, c.status, "Code")
		})
		var waits []time.Duration
		opts.Retry = objstore.Retry{Tries: 3, MaxDelay: limit, Sleep: func(_ context.Context, d time.Duration) error {
			waits = append(waits, d)
			return nil
		}}
		_, err := open(t, opts).Put(t.Context(), "k", objstore.BytesBody(nil), objstore.PutOptions{})
		if !strings.Contains(fmt.Sprint(err), fmt.Sprint("status ", c.status)) || !slices.Equal(waits, c.want) {
			t.Errorf("%d with Retry-After %q: %v after the waits %v", c.status, c.retryAfter, err, waits)
		}
	}
}
