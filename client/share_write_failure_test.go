package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/httpserver/servertest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A proxy that retries can apply a list, pass on a node's 503, and then refuse connections.
func TestWriteGivesItsKeyAfterItsListGotA5xx(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var list atomic.Pointer[[]byte]
		transport := servertest.NewTransport(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			time.Sleep(time.Millisecond) // The other calls queue up meanwhile.
			if r.URL.Path == streamPath {
				list.Store(&body)
			}
			w.Header().Set("Connection", "close")
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusServiceUnavailable)
			fmt.Fprint(w, `{"type":"urn:scribe:problem:no_leader","code":"no_leader"}`)
		}))
		dial := transport.DialContext
		transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			if list.Load() != nil {
				return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
			}
			return dial(ctx, network, address)
		}
		c, err := New([]string{"http://localhost"}, Options{HTTPClient: &http.Client{Transport: transport}, Rounds: 1})
		testkit.NoError(t, err)

		errs := make([]error, 8)
		var calls sync.WaitGroup
		for i := range errs {
			calls.Go(func() { _, errs[i] = c.Put(t.Context(), fmt.Sprint("key-", i), nil, PutOptions{}) })
		}
		calls.Wait()

		if list.Load() == nil {
			t.Fatal("no calls have shared a list")
		}
		for i, err := range errs {
			if !bytes.Contains(*list.Load(), fmt.Append(nil, "key-", i)) {
				continue
			}
			e, ok := errors.AsType[*Error](err)
			hasKey := ok && e.IdempotencyKey != "" && e.RepeatUntil.After(time.Now())
			if !hasKey || errors.As(err, new(*OutcomeUnknownError)) {
				t.Errorf("put %d: got %v, want the 503 with an idempotency key", i, err)
			}
		}
	})
}
