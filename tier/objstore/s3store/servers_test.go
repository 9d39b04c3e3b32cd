package s3store_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tier/objstore/s3store"
)

// The tests in this file cover the ways in which servers differ from AWS.

func mockStore(t *testing.T, handler http.HandlerFunc) *s3store.Store {
	mock := httptest.NewServer(handler)
	t.Cleanup(mock.Close)
	return open(t, s3store.Options{Bucket: "b", Endpoint: mock.URL, PathStyle: true, AccessKeyID: "a", SecretAccessKey: "b"})
}

func isCompletion(r *http.Request) bool {
	return r.Method == http.MethodPost && r.URL.Query().Has("uploadId")
}

// Another uploader creates the object during a large put. Its object survives, whatever the server
// does with multipart uploads.
func TestLargePutNeverOverwrites(t *testing.T) {
	for what, intercept := range map[string]func(http.ResponseWriter, *http.Request) bool{
		"completion ignores its condition": func(w http.ResponseWriter, r *http.Request) bool {
			if isCompletion(r) {
				fmt.Fprint(w, `<CompleteMultipartUploadResult><ETag>"e"</ETag></CompleteMultipartUploadResult>`)
			}
			return isCompletion(r)
		},
		"parts are denied": func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Query().Has("partNumber") {
				s3Error(w, 403, "AccessDenied")
			}
			return r.URL.Query().Has("partNumber")
		},
	} {
		s := proxiedStore(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			if !intercept(w, r) {
				next.ServeHTTP(w, r)
			}
		})
		data := make([]byte, 6<<20)
		body, isRaced := objstore.BytesBody(data), false
		body.Again, body.Bytes = bytes.NewReader(data), readerFunc(func(p []byte, off int64) (int, error) {
			if !isRaced {
				isRaced = true
				if _, err := s.Put(t.Context(), "raced", objstore.BytesBody([]byte("first")), objstore.PutOptions{}); err != nil {
					t.Error(err)
				}
			}
			return bytes.NewReader(data).ReadAt(p, off)
		})
		if _, err := s.Put(t.Context(), "raced", body, objstore.PutOptions{}); err == nil {
			t.Errorf("%s: the second put succeeds", what)
		}
		if _, err := s.Put(t.Context(), "alone", body, objstore.PutOptions{}); err != nil {
			t.Errorf("%s: %v", what, err)
		}
		for key, want := range map[string][]byte{"raced": []byte("first"), "alone": data} {
			if got, _, err := objstore.ReadAll(t.Context(), s, key, 1<<30); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s: %s has %d bytes, %v", what, key, len(got), err)
			}
		}
		if got := s.MaxObjectBytes(); got != 5<<30 {
			t.Errorf("%s: objects can have %d bytes", what, got)
		}
		if _, err := s.Put(t.Context(), "huge", objstore.Body{Size: 6 << 30, Bytes: body.Bytes}, objstore.PutOptions{}); !errors.Is(err, objstore.ErrTooLarge) {
			t.Errorf("%s: a put beyond the limit of one request: %v", what, err)
		}
	}
}

func TestFormsOfIfMatch(t *testing.T) {
	for what, matches := range map[string]func(header, etag string) bool{
		"only without quotes":    func(header, etag string) bool { return header == etag },
		"ignored without quotes": func(header, etag string) bool { return header == `"`+etag+`"` || header[0] != '"' },
	} {
		var version atomic.Int64
		s := mockStore(t, func(w http.ResponseWriter, r *http.Request) {
			if _, _ = io.Copy(io.Discard, r.Body); r.Method == http.MethodPut {
				if !matches(r.Header.Get("If-Match"), fmt.Sprint(version.Load())) {
					s3Error(w, 412, "PreconditionFailed")
					return
				}
				version.Add(1)
			}
			w.Header().Set("ETag", fmt.Sprintf(`"%d"`, version.Load()))
		})
		for _, step := range []struct {
			etag string
			want error
		}{{"7", objstore.ErrChanged}, {"0", nil}, {"0", objstore.ErrChanged}, {"1", nil}} {
			if _, err := s.Replace(t.Context(), "k", objstore.BytesBody([]byte("v")), step.etag, objstore.PutOptions{}); !errors.Is(err, step.want) {
				t.Errorf("%s: ETag %s: %v, want %v", what, step.etag, err, step.want)
			}
		}
	}
}

// Paging returns every key once, on each real server and in either order.
func TestPagingSkipsNothing(t *testing.T) {
	byFolders := []string{"a/b/c", "a/b/d", "a/b.p/1", "a/c", "a-b", "a.json", "a0", "b/x", "b.json"}
	actual := open(t, options())
	for _, key := range byFolders {
		if _, err := actual.Put(t.Context(), key, objstore.BytesBody([]byte("v")), objstore.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	listing := func(keys []string, usesStart bool) *s3store.Store {
		return mockStore(t, func(w http.ResponseWriter, r *http.Request) {
			rest := keys
			if usesStart {
				rest = keys[slices.Index(keys, r.URL.Query().Get("start-after"))+1:]
			}
			fmt.Fprintf(w, "<ListBucketResult><Name>b</Name><IsTruncated>%t</IsTruncated><Contents><Key>%s</Key></Contents></ListBucketResult>",
				len(rest) > 5, strings.Join(rest[:min(5, len(rest))], "</Key></Contents><Contents><Key>"))
		})
	}
	for what, s := range map[string]*s3store.Store{"real": actual, "by folders": listing(byFolders, true)} {
		for limit := 1; limit <= len(byFolders); limit++ {
			var got []string
			for after := ""; len(got) == 0 || after != ""; {
				page, err := s.List(t.Context(), "", after, limit)
				if err != nil || len(page.Objects) == 0 {
					t.Fatalf("%s, by %d after %q: %v", what, limit, after, err)
				}
				for _, o := range page.Objects {
					got = append(got, o.Key)
				}
				after = page.Next
			}
			if !slices.Equal(got, byFolders) && !slices.Equal(got, slices.Sorted(slices.Values(byFolders))) {
				t.Errorf("%s, by %d: %q", what, limit, got)
			}
		}
	}
	for what, s := range map[string]*s3store.Store{"no order": listing([]string{"b", "a"}, true), "no start key": listing(byFolders, false)} {
		var last error
		for _, last = range objstore.Pages(t.Context(), s, "", "") {
		}
		if !strings.Contains(fmt.Sprint(last), "does not list objects in order") {
			t.Errorf("%s: %v", what, last)
		}
	}
}

// With a listing that is limited to a prefix, a server denies the read of a missing key.
func TestDeniedReadOfMissingKey(t *testing.T) {
	s := proxiedStore(t, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.Method == http.MethodPut || r.URL.Query().Has("list-type") {
			next.ServeHTTP(w, r)
		} else {
			s3Error(w, 403, "AccessDenied")
		}
	})
	if _, err := s.Put(t.Context(), "key", objstore.BytesBody([]byte("v")), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]error{"key": objstore.ErrAccessDenied, "ke": objstore.ErrNotFound, "other": objstore.ErrNotFound} {
		_, gerr := s.Get(t.Context(), key, 0, objstore.Rest)
		_, herr := s.Head(t.Context(), key)
		if derr := s.Delete(t.Context(), key); !errors.Is(gerr, want) || !errors.Is(herr, want) || (derr == nil) != (key != "key") {
			t.Errorf("%s: get: %v; head: %v; delete: %v; want %v", key, gerr, herr, derr, want)
		}
	}
}
