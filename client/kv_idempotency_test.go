package client

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestOnlyGeneratedKeysAskForAShortRetention(t *testing.T) {
	asked := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked <- r.Header.Get("X-Scribe-Idempotency-Retention")
		w.WriteHeader(http.StatusBadRequest)
	}))
	defer server.Close()
	ctx, ops := t.Context(), []BatchOp{{Op: OpPut, Key: "k"}}
	for _, tc := range []struct {
		opts      Options
		key, want string
	}{{Options{}, "", "600"}, {Options{}, "own", ""}, {Options{Rounds: 2, AttemptTimeout: time.Hour}, "", "10804"}} {
		c, err := New([]string{server.URL}, tc.opts)
		if err != nil {
			t.Fatal(err)
		}
		for name, write := range map[string]func(){
			"Put":    func() { c.Put(ctx, "k", nil, PutOptions{IdempotencyKey: tc.key}) },
			"Delete": func() { c.Delete(ctx, "k", DeleteOptions{IdempotencyKey: tc.key}) },
			"Batch":  func() { c.Batch(ctx, ops, tc.key) },
		} {
			if write(); len(asked) == 0 || <-asked != tc.want {
				t.Errorf("%s with the key %q does not ask for %q", name, tc.key, tc.want)
			}
		}
		w := c.NewWriter(nil)
		long, cancel := context.WithTimeout(ctx, 100*time.Hour)
		w.Write(long, ops[0])
		if w.Flush(long); len(asked) == 0 || len(<-asked) != len("360000") {
			t.Error("a Writer's retention does not cover its deadline")
		}
		cancel()
	}
}
