package httpapi

import (
	"io"
	"math/rand/v2"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
)

// heldBody is a body of which nothing comes until something has happened.
type heldBody struct {
	io.Reader
	first func()
}

func (b *heldBody) Read(p []byte) (int, error) {
	if b.first != nil {
		b.first()
		b.first = nil
	}
	return b.Reader.Read(p)
}

// TestHeldBody: a request whose body is held back is judged by the keys of when it is whole. Else one that was begun in time would
// outlive the end of its key, or the time in which the ledger was open, and remove members.
func TestHeldBody(t *testing.T) {
	for request, body := range map[string]string{"PUT /v1/kv/a": "v", "POST /v1/batch": `{"ops":[{"op":"put","key":"a","value":"v"}]}`,
		"POST /cluster/leave": `{"node_id":4}`, "POST /v1/admin/keys": `{"name":"eve","role":"admin"}`} {
		for _, open := range []bool{true, false} {
			m := newModel()
			ring := keyring{}
			if !open {
				ring = protect(t, m)
				ring.add(t, m, rand.NewChaCha8([32]byte{8}), access.Key{Name: "leaked", Role: access.Admin})
			}
			size := 0
			held := &heldBody{strings.NewReader(body), func() {
				if open {
					protect(t, m)
				} else {
					ring.revoke(t, m, "leaked")
				}
				size = len(m.log)
			}}
			method, target, _ := strings.Cut(request, " ")
			r := httptest.NewRequest(method, "/", held)
			r.RequestURI, r.ContentLength = target, int64(len(body))
			r.Header.Set("Content-Type", "application/json")
			if !open {
				r.Header.Set("Authorization", "Bearer "+ring["leaked"])
			}
			w := httptest.NewRecorder()
			New(Options{Backend: Always(m)}).ServeHTTP(w, r)
			if w.Code != 401 || len(m.changed) > 0 || len(m.log) != size {
				t.Errorf("%s, begun in an open ledger %v: %d %s", request, open, w.Code, w.Body)
			}
		}
	}
}

// TestHeldBodyAndExpiry: no body outlives the end of its key either, though the ledger's keys stay as they are.
func TestHeldBodyAndExpiry(t *testing.T) {
	m := newModel()
	ring, ends := protect(t, m), time.Now().Add(1500*time.Millisecond)
	ring.add(t, m, rand.NewChaCha8([32]byte{8}), access.Key{Name: "brief", Role: access.Writer, Expires: ends})
	r := httptest.NewRequest("PUT", "/", &heldBody{strings.NewReader("v"), func() { time.Sleep(time.Until(ends)) }})
	r.RequestURI, r.ContentLength = "/v1/kv/a", 1
	r.Header.Set("Authorization", "Bearer "+ring["brief"])
	w, size := httptest.NewRecorder(), len(m.log)
	New(Options{Backend: Always(m)}).ServeHTTP(w, r)
	if w.Code != 401 || len(m.log) != size {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}
