package httpapi_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// BenchmarkRequestOnNode measures whole requests on a node in memory, without a network. The figures
// include the node's background work, and a few allocations of the response recorder.
func BenchmarkRequestOnNode(b *testing.B) {
	const payment = `{"ops":[{"op":"add","key":"ann","amount":"-5"},{"op":"add","key":"bob","amount":"5"}]}`
	for _, c := range []struct{ name, method, target, body, subject string }{
		{"Get", "GET", "/v1/kv/k", "", ""},
		{"GetWithSubject", "GET", "/v1/kv/k", "", "ann"},
		{"Range", "GET", "/v1/range?prefix=k", "", ""},
		{"Verify", "GET", "/verify/k", "", ""},
		{"Put", "PUT", "/v1/kv/k", "v", ""},
		{"PutWithSubject", "PUT", "/v1/kv/k", "v", "ann"},
		{"Payment", "POST", "/v1/batch", payment, ""},
	} {
		b.Run(c.name, func(b *testing.B) {
			s := nodetest.Start(b, nodetest.ServerOptions{KeyStore: objstore.NewMem(objstore.MemOptions{})})
			api := httpapi.New(httpapi.Options{Backend: httpapi.Always(wiring.NewBackend(s.Node))})
			newSender(b, api, "PUT", "/v1/kv/k", "v", c.subject)()

			send := newSender(b, api, c.method, c.target, c.body, c.subject)
			b.ReportAllocs()
			for b.Loop() {
				send()
			}
		})
	}
}

// newSender returns a function that passes a request to api, and requires it to succeed.
func newSender(b *testing.B, api *httpapi.API, method, target, body, subject string) func() {
	reader := strings.NewReader(body)
	r := httptest.NewRequest(method, target, io.NopCloser(reader))
	r.ContentLength = int64(len(body))
	r.Header.Set("Content-Type", "application/json")
	if subject != "" && method == http.MethodPut {
		r.Header.Set("X-Scribe-Subject", subject)
	}

	return func() {
		reader.Reset(body)
		w := httptest.NewRecorder()
		api.ServeHTTP(w, r)
		if w.Code/100 != 2 {
			b.Fatalf("%s %s: %d %s", method, target, w.Code, w.Body)
		}
	}
}
