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

// delayedBody is a request body that delivers no data until a hook has run.
type delayedBody struct {
	io.Reader
	first func()
}

func (b *delayedBody) Read(p []byte) (int, error) {
	if b.first != nil {
		b.first()
		b.first = nil
	}
	return b.Reader.Read(p)
}

// TestDelayedBody checks that a request is authorized against the access keys in effect when its
// body is complete. Otherwise a request that started in time could outlast its access key, or the
// period in which the ledger was unprotected, and remove members.
func TestDelayedBody(t *testing.T) {
	for request, body := range map[string]string{"PUT /v1/kv/a": "v", "POST /v1/batch": `{"ops":[{"op":"put","key":"a","value":"v"}]}`,
		"POST /cluster/leave": `{"node_id":4}`, "POST /v1/admin/keys": `{"name":"eve","role":"admin"}`} {
		for _, open := range []bool{true, false} {
			m := newModel()
			ring := keyring{}
			if !open {
				ring = protectModel(t, m)
				ring.addKey(t, m, rand.NewChaCha8([32]byte{8}), access.Key{Name: "leaked", Role: access.Admin})
			}
			size := 0
			held := &delayedBody{strings.NewReader(body), func() {
				if open {
					protectModel(t, m)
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
			New(Options{Backend: serving(m)}).ServeHTTP(w, r)
			if w.Code != 401 || len(m.changed) > 0 || len(m.log) != size {
				t.Errorf("%s, started while unprotected=%v: %d %s", request, open, w.Code, w.Body)
			}
		}
	}
}

// TestDelayedBodyAndExpiry checks that a delayed body cannot outlast the expiry of its access key,
// even though the key table does not change.
func TestDelayedBodyAndExpiry(t *testing.T) {
	m := newModel()
	ring, ends := protectModel(t, m), time.Now().Add(1500*time.Millisecond)
	ring.addKey(t, m, rand.NewChaCha8([32]byte{8}), access.Key{Name: "brief", Role: access.Writer, Expires: ends})
	r := httptest.NewRequest("PUT", "/", &delayedBody{strings.NewReader("v"), func() { time.Sleep(time.Until(ends)) }})
	r.RequestURI, r.ContentLength = "/v1/kv/a", 1
	r.Header.Set("Authorization", "Bearer "+ring["brief"])
	w, size := httptest.NewRecorder(), len(m.log)
	New(Options{Backend: serving(m)}).ServeHTTP(w, r)
	if w.Code != 401 || len(m.log) != size {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}
