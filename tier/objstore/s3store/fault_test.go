package s3store_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/httpserver/servertest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tier/objstore/s3store"
)

// proxiedStore returns a store that reaches the test server through handler, which may forward
// requests to next.
func proxiedStore(t testing.TB, handler func(w http.ResponseWriter, r *http.Request, next http.Handler)) *s3store.Store {
	t.Helper()
	return open(t, proxiedOptions(t, handler))
}

// proxiedOptions returns the options of proxiedStore.
func proxiedOptions(t testing.TB, handler func(w http.ResponseWriter, r *http.Request, next http.Handler)) s3store.Options {
	t.Helper()
	target, err := url.Parse(server.Endpoint)
	if err != nil {
		t.Fatal(err)
	}
	proxy := &httputil.ReverseProxy{Transport: testkit.ProxyTransport{}, Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.Out.Host = r.In.Host // Host is signed
	}, ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }}
	// The server verifies signatures against the Host header, so the proxy's address works too.
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { handler(w, r, proxy) }))
	t.Cleanup(front.Close)
	opts := options()
	opts.Endpoint, opts.Timeout, opts.MinBytesPerSecond = front.URL, 2*time.Second, 100<<20
	return opts
}

func noSleep(ctx context.Context, _ time.Duration) error { return ctx.Err() }

func s3Error(w http.ResponseWriter, status int, code string) {
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(status)
	fmt.Fprintf(w, `<?xml version="1.0"?><Error><Code>%s</Code><Message>made up</Message></Error>`, code)
}

// TestErrorResponses checks the cause, retryability and delay derived from each error response.
func TestErrorResponses(t *testing.T) {
	for _, c := range []struct {
		status int
		code   string
		header string // Retry-After value
		want   error  // nil for no objstore error
		again  bool
		after  time.Duration
	}{
		{503, "SlowDown", "7", nil, true, 7 * time.Second},
		{503, "ServiceUnavailable", "1000000", nil, true, 5 * time.Minute},
		{500, "InternalError", "-3", nil, true, 0},
		{502, "", "soon", nil, true, 0},
		{429, "TooManyRequests", "1", nil, true, time.Second},
		{409, "ConditionalRequestConflict", "", nil, true, 0},
		{400, "RequestTimeout", "", nil, true, 0},
		{400, "ThrottlingException", "", nil, true, 0},
		{403, "RequestThrottled", "", nil, true, 0},
		{400, "BadDigest", "", objstore.ErrMismatch, true, 0},
		{400, "ExpiredToken", "", objstore.ErrAccessDenied, false, 0},
		{403, "AccessDenied", "", objstore.ErrAccessDenied, false, 0},
		{403, "InvalidAccessKeyId", "", objstore.ErrAccessDenied, false, 0},
		{401, "", "", objstore.ErrAccessDenied, false, 0},
		{404, "NoSuchBucket", "", objstore.ErrNoBucket, false, 0},
		{404, "NoSuchKey", "", objstore.ErrNotFound, false, 0},
		// Backblaze B2's response to a conditional put
		{501, "NotImplemented", "", objstore.ErrUnsupported, false, 0},
		{403, "InvalidObjectState", "", objstore.ErrArchived, false, 0},
		{400, "InvalidRequest", "", nil, false, 0},
		{301, "PermanentRedirect", "", objstore.ErrRegion, false, 0},
		{400, "AuthorizationHeaderMalformed", "", objstore.ErrRegion, false, 0},
		{404, "", "", objstore.ErrNoStore, false, 0},
	} {
		s := proxiedStore(t, func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
			_, _ = io.Copy(io.Discard, r.Body)
			if c.header != "" {
				w.Header().Set("Retry-After", c.header)
			}
			s3Error(w, c.status, c.code)
		})
		_, gerr := s.Get(t.Context(), "k", 0, 10)
		_, perr := s.Put(t.Context(), "k", objstore.BytesBody([]byte("x")), objstore.PutOptions{})
		_, lerr := s.List(t.Context(), "", "", 0)
		for op, err := range map[string]error{"get": gerr, "put": perr, "list": lerr} {
			after, again := objstore.Temporary(err)
			if err == nil || again != c.again || after != c.after {
				t.Errorf("%s: %d %s: %v, a retry can help: %v after %v", op, c.status, c.code, err, again, after)
			}
			for _, known := range []error{objstore.ErrNotFound, objstore.ErrNoBucket, objstore.ErrAccessDenied, objstore.ErrMismatch, objstore.ErrExists,
				objstore.ErrRegion, objstore.ErrNoStore, objstore.ErrUnsupported, objstore.ErrArchived} {
				if errors.Is(err, known) != (known == c.want) {
					t.Errorf("%s: %d %s: %v", op, c.status, c.code, err)
				}
			}
		}
	}
}

// A non-S3 endpoint is never mistaken for an empty store.
func TestNotS3(t *testing.T) {
	for what, response := range map[string]func(w http.ResponseWriter){
		"404 of a web server": func(w http.ResponseWriter) { http.Error(w, "404 page not found", http.StatusNotFound) },
		"a page":              func(w http.ResponseWriter) { fmt.Fprint(w, "<!doctype html><html><p>welcome</html>") },
		"nothing":             func(w http.ResponseWriter) { w.WriteHeader(http.StatusOK) },
		"JSON":                func(w http.ResponseWriter) { fmt.Fprint(w, `{"status":"ok"}`) },
		"a teapot":            func(w http.ResponseWriter) { http.Error(w, "no coffee", http.StatusTeapot) },
	} {
		s := proxiedStore(t, func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
			_, _ = io.Copy(io.Discard, r.Body)
			response(w)
		})
		if _, err := s.Get(t.Context(), "k", 0, 10); err == nil || errors.Is(err, objstore.ErrNotFound) {
			t.Errorf("%s: a range: %v", what, err)
		}
		if _, err := s.List(t.Context(), "", "", 0); err == nil {
			t.Errorf("%s: a list succeeds", what)
		}
		if _, err := s.Head(t.Context(), "k"); what == "404 of a web server" && (err == nil || errors.Is(err, objstore.ErrNotFound)) {
			t.Errorf("%s: head: %v", what, err)
		}
		if r, err := objstore.Preflight(t.Context(), s, "n", false, noSleep); err == nil && r.Usable() {
			t.Errorf("%s passes the preflight: %s", what, r)
		}
	}
}

// TestBodies covers response bodies that are truncated, stalled, too long or for the wrong range.
func TestBodies(t *testing.T) {
	data := bytes.Repeat([]byte("0123456789"), 10_000)
	release := make(chan struct{})
	defer close(release)
	var mode atomic.Value
	mode.Store("")
	s := proxiedStore(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.Method != http.MethodGet || mode.Load() == "" {
			next.ServeHTTP(w, r)
			return
		}
		partial := func(first, last, total int64, length int) {
			w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", first, last, total))
			w.Header().Set("Content-Length", fmt.Sprint(length))
			w.WriteHeader(http.StatusPartialContent)
		}
		switch mode.Load() {
		case "ignores ranges":
			_, _ = w.Write(data)
		case "short answer":
			partial(1000, 1049, int64(len(data)), 50)
			_, _ = w.Write(data[1000:1050])
		case "another range":
			partial(2000, 2099, int64(len(data)), 100)
			_, _ = w.Write(data[2000:2100])
		case "wrong length":
			partial(1000, 1099, int64(len(data)), 50)
			_, _ = w.Write(data[1000:1050])
		case "cut":
			partial(1000, 1099, int64(len(data)), 100)
			_, _ = w.Write(data[1000:1040])
			panic(http.ErrAbortHandler)
		case "stalls":
			partial(1000, 1099, int64(len(data)), 100)
			_, _ = w.Write(data[1000:1040])
			_ = http.NewResponseController(w).Flush()
			<-release
		case "no answer":
			<-release
		}
	})
	if _, err := s.Put(t.Context(), "k", objstore.BytesBody(data), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	for what, again := range map[string]bool{"ignores ranges": false, "short answer": false, "another range": false,
		"wrong length": false, "cut": true, "stalls": true, "no answer": true} {
		mode.Store(what)
		p := make([]byte, 100)
		err := objstore.ReadAt(t.Context(), s, "k", p, 1000)
		if _, temporary := objstore.Temporary(err); err == nil || temporary != again || errors.Is(err, objstore.ErrNotFound) {
			t.Errorf("%s: %v, a retry can help: %v", what, err, temporary)
		}
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(20*time.Millisecond, cancel)
		if err = objstore.ReadAt(ctx, s, "k", p, 1000); err == nil {
			t.Errorf("%s: a cancelled read succeeds", what)
		} else if _, temporary := objstore.Temporary(err); temporary && (what == "stalls" || what == "no answer") {
			t.Errorf("%s: a cancelled read is temporary: %v", what, err)
		}
		cancel()
	}
	mode.Store("")
	p := make([]byte, 100)
	if err := objstore.ReadAt(t.Context(), s, "k", p, 1000); err != nil || !bytes.Equal(p, data[1000:1100]) {
		t.Errorf("afterwards: %v", err)
	}
}

// A failed part is retried and the object is complete.
func TestPartsAreRetried(t *testing.T) {
	var failed atomic.Int64
	s := proxiedStore(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if strings.Contains(r.URL.RawQuery, "partNumber=2") && failed.Add(1) <= 2 {
			_, _ = io.Copy(io.Discard, r.Body)
			s3Error(w, 503, "SlowDown")
			return
		}
		next.ServeHTTP(w, r)
	})
	data := make([]byte, 11<<20)
	data[7<<20] = 1
	if _, err := s.Put(t.Context(), "k", objstore.BytesBody(data), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	if n := failed.Load(); n != 3 {
		t.Errorf("part 2 was sent %d times", n)
	}
	if _, _, err := objstore.ReadAll(t.Context(), s, "k", 1<<30); err != nil {
		t.Error(err)
	}
}

// If a successful put's response is lost, a retry finds the object.
func TestLostResponses(t *testing.T) {
	var lose atomic.Bool
	s := proxiedStore(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		done := r.Method == http.MethodPut && !strings.Contains(r.URL.RawQuery, "partNumber") ||
			r.Method == http.MethodPost && strings.Contains(r.URL.RawQuery, "uploadId")
		if done && lose.Load() && !strings.Contains(r.URL.Path, objstore.ScratchPrefix) {
			next.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		}
		next.ServeHTTP(w, r)
	})
	for _, size := range []int{100, 6 << 20} {
		key, body := fmt.Sprint(size), objstore.BytesBody(make([]byte, size))
		lose.Store(true)
		_, _, err := objstore.PutSame(t.Context(), s, key, body, objstore.PutOptions{})
		if _, again := objstore.Temporary(err); !again {
			t.Fatalf("%d bytes: %v", size, err)
		}
		lose.Store(false)
		o, made, err := objstore.PutSame(t.Context(), s, key, body, objstore.PutOptions{})
		if err != nil || made || o.Size != int64(size) {
			t.Errorf("%d bytes, again: %+v, made %v, %v", size, o, made, err)
		}
		page, err := s.Uploads(t.Context(), "", objstore.Upload{}, 0)
		if err != nil || len(page.Uploads) > 0 {
			t.Errorf("%d bytes: left %v, %v", size, page.Uploads, err)
		}
	}
}

// The server rejects content corrupted in transit, and no object is created.
func TestCorruptionInTransit(t *testing.T) {
	s := proxiedStore(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.Method == http.MethodPut && !strings.Contains(r.URL.Path, objstore.ScratchPrefix) {
			b, err := io.ReadAll(r.Body)
			if err != nil {
				t.Error(err)
			}
			b[len(b)/2] ^= 1
			r.Body = io.NopCloser(bytes.NewReader(b))
		}
		next.ServeHTTP(w, r)
	})
	for _, size := range []int{100, 6 << 20} {
		_, err := s.Put(t.Context(), "k", objstore.BytesBody(make([]byte, size)), objstore.PutOptions{})
		if _, again := objstore.Temporary(err); !errors.Is(err, objstore.ErrMismatch) || !again {
			t.Errorf("%d bytes: %v", size, err)
		}
		if _, err := s.Head(t.Context(), "k"); !errors.Is(err, objstore.ErrNotFound) {
			t.Errorf("%d bytes: head: %v", size, err)
		}
	}
}

// Each request is sent once, carries its checksum, and requests only the given range.
func TestRequests(t *testing.T) {
	var requests []*http.Request
	s := proxiedStore(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		requests = append(requests, r.Clone(context.Background()))
		next.ServeHTTP(w, r)
	})
	data := []byte("some bytes of a segment")
	if _, err := s.Put(t.Context(), "k", objstore.BytesBody(data), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := objstore.ReadAt(t.Context(), s, "k", make([]byte, 5), 3); err != nil {
		t.Fatal(err)
	}
	if len(requests) != 2 {
		t.Fatalf("%d requests", len(requests))
	}
	put, get := requests[0].Header, requests[1].Header
	sum := sha256.Sum256(data)
	if put.Get("If-None-Match") != "*" || put.Get("Content-Md5") == "" || strings.Contains(put.Get("Authorization"), "checksum") ||
		put.Get("X-Amz-Content-Sha256") != hex.EncodeToString(sum[:]) || put.Get("Content-Encoding") != "" {
		t.Errorf("put: %v", put)
	}
	if get.Get("Range") != "bytes=3-7" || get.Get("Accept-Encoding") != "identity" ||
		strings.Contains(get.Get("Authorization")+put.Get("Authorization"), "accept-encoding") {
		t.Errorf("get: %v", get)
	}
}

// TestListSkipsFolderObjects checks that the empty object that a web console creates for a folder
// is not listed.
func TestListSkipsFolderObjects(t *testing.T) {
	const object = `<Contents><Key>%s</Key><LastModified>2026-01-01T00:00:00.000Z</LastModified><ETag>"e"</ETag><Size>0</Size></Contents>`
	mock := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/xml")
		fmt.Fprintf(w, `<?xml version="1.0" encoding="UTF-8"?><ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">`+
			`<Name>b</Name><Prefix>ledger/</Prefix><KeyCount>4</KeyCount><MaxKeys>1000</MaxKeys><IsTruncated>false</IsTruncated>`+
			object+object+object+object+`</ListBucketResult>`, "ledger/", "ledger/.DS_Store", "ledger/latest", "ledger/segments/")
	}))
	defer mock.Close()
	s := open(t, s3store.Options{Bucket: "b", Prefix: "ledger", Endpoint: mock.URL, PathStyle: true, AccessKeyID: "a",
		SecretAccessKey: "b"})
	page, err := s.List(t.Context(), "", "", 0)
	if err != nil || len(page.Objects) != 1 || page.Objects[0].Key != "latest" {
		t.Fatalf("%+v, %v", page, err)
	}
}

// TestSlowCompletion checks that the timeout for completing an upload scales with the object's
// size.
func TestSlowCompletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = 300 * time.Millisecond
		mock := servertest.NewTransport(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			query := r.URL.Query()
			switch {
			case r.Method == http.MethodHead, r.Method == http.MethodGet:
				s3Error(w, http.StatusNotFound, "NoSuchKey")
			case r.Method == http.MethodPost && query.Has("uploads"):
				fmt.Fprint(w, `<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>`)
			case r.Method == http.MethodPost:
				time.Sleep(2 * timeout) // the server assembles the parts
				fmt.Fprint(w, `<CompleteMultipartUploadResult><ETag>"e"</ETag></CompleteMultipartUploadResult>`)
			default:
				w.Header().Set("ETag", `"part"`)
			}
		}))
		s := open(t, s3store.Options{Bucket: "b", Endpoint: "http://127.0.0.1", PathStyle: true, AccessKeyID: "a", SecretAccessKey: "b",
			PartBytes: 5 << 20, Timeout: timeout, MinBytesPerSecond: 64 << 10, Transport: mock})
		if _, err := s.PutInParts(t.Context(), "k", objstore.BytesBody(make([]byte, 6<<20)), objstore.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	})
}
