package client

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/verify"
)

// A request that was never sent is known not to be applied. One with an unreadable 2xx response may
// have been.
func TestErrorsReportOutcome(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, "<html>")
		if r.URL.Path == "/v1/kv/long" {
			w.Write(make([]byte, 1<<20))
		}
	}))
	defer server.Close()
	c, err := New([]string{server.URL}, Options{Rounds: 1})
	if err != nil {
		t.Fatal(err)
	}
	ctx := t.Context()
	over, cancel := context.WithCancel(ctx)
	cancel()
	failure := func(_ any, err error) error { return err }
	for _, tc := range []struct {
		err     error
		unknown bool
		wantErr string
	}{
		{failure(c.Put(over, "a", nil, PutOptions{})), false, "canceled"},
		{failure(c.Put(ctx, "a", nil, PutOptions{ContentType: "text/plain\r"})), false, "Content-Type"},
		{failure(c.Delete(ctx, "a", DeleteOptions{IdempotencyKey: "k\n"})), false, "Idempotency-Key"},
		{failure(c.Put(ctx, "a", nil, PutOptions{})), true, "not a ledger's response"},
		{failure(c.Put(ctx, "long", nil, PutOptions{})), true, "1048576 bytes"},
		{failure(c.Batch(ctx, []BatchOp{{Op: OpPut, Key: "a"}}, "")), true, "not a ledger's response"},
		{failure(c.AddKey(ctx, NewAccessKey{})), true, "invalid response"},
		{failure(c.Keys(ctx)), false, "invalid response"},
	} {
		if tc.err == nil || errors.As(tc.err, new(*OutcomeUnknownError)) != tc.unknown || !strings.Contains(tc.err.Error(), tc.wantErr) {
			t.Errorf("%v; want %q, and unknown: %t", tc.err, tc.wantErr, tc.unknown)
		}
	}
}

func TestOperationsGrowByAThirdAtMost(t *testing.T) {
	for _, unit := range []string{"\x00", "\n", `"`, `\`, "<", "&", "\u2028", "\xff", "é", "a", "ab\x01"} {
		text := strings.Repeat(unit, 1200)
		w := (&BatchOp{Op: OpPut, Key: text, Value: []byte(text)}).toWire()
		if b, err := json.Marshal(w); err != nil || len(b) > 2*len(text)*4/3+200 {
			t.Errorf("%q: %d bytes become %d, %v", unit, 2*len(text), len(b), err)
		}
		key, _, _ := verify.JoinBytes(w.Key, w.KeyB64)
		if value, _, _ := verify.JoinBytes(w.Value, w.ValueB64); key != text || value != text || unit == "a" && w.Value == nil {
			t.Errorf("%q becomes %+v", unit, w)
		}
	}
}
