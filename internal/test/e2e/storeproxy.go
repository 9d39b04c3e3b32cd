package e2e

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A StoreProxy forwards requests to an S3 server, counts them, and simulates outages.
type StoreProxy struct {
	URL      string
	IsDown   atomic.Bool // while set, the proxy closes the connection of each new request
	Requests atomic.Int64
}

// StartStoreProxy starts a proxy for the S3 server at endpoint. It stops when the test ends.
func StartStoreProxy(t *testing.T, endpoint string) *StoreProxy {
	t.Helper()
	target, err := url.Parse(endpoint)
	testkit.NoError(t, err)
	forwarder := httputil.NewSingleHostReverseProxy(target)
	forwarder.ErrorLog = log.New(io.Discard, "", 0)
	p := &StoreProxy{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.Requests.Add(1)
		if p.IsDown.Load() {
			panic(http.ErrAbortHandler)
		}
		forwarder.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	p.URL = server.URL
	return p
}
