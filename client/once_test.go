package client

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"
)

// A write on a reused connection may have been applied if the server then goes down. If net/http
// retried it, the client would see only the refused connection of the retry.
func TestNetHTTPDoesNotRetryWrites(t *testing.T) {
	for _, name := range []string{"put", "delete"} {
		t.Run(name, func(t *testing.T) {
			var server *httptest.Server
			var writes atomic.Int64
			server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodGet {
					w.Header().Set("X-Scribe-Seq", "1")
					w.Header().Set("X-Scribe-Time", "2026-11-22T10:00:00.000001Z")
					return
				}
				writes.Add(1)
				server.Listener.Close()
				panic(http.ErrAbortHandler) // Close the connection without a response.
			}))
			defer server.Close()
			c, err := New([]string{server.URL}, Options{Rounds: 2,
				Sleep: func(context.Context, time.Duration) error { return nil }})
			if err != nil {
				t.Fatal(err)
			}
			ctx := context.Background()
			if _, err := c.Get(ctx, "a", GetOptions{}); err != nil { // Establish a connection to reuse.
				t.Fatal(err)
			}
			if name == "put" {
				_, err = c.Put(ctx, "a", []byte("v"), PutOptions{})
			} else {
				_, err = c.Delete(ctx, "a", DeleteOptions{})
			}
			var unknown *OutcomeUnknownError
			if !errors.As(err, &unknown) || writes.Load() != 1 {
				t.Errorf("server received %d writes; client error = %v", writes.Load(), err)
			}
		})
	}
}
