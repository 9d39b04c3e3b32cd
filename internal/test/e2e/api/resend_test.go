package api

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/server/listwire"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// lateResend returns the headers of a resend whose first attempt is two days old.
func lateResend(headers ...string) []string {
	return append(headers, "X-Scribe-Resend-Age", "172800000", "X-Scribe-Idempotency-Retention", ";needs-age")
}

// streamKeyedPuts sends a put for each idempotency key from first up to end, and returns the results.
func streamKeyedPuts(s *e2e.Process, first, end int, headers ...string) []string {
	var body []byte
	for i := first; i < end; i++ {
		body = fmt.Appendf(body, `{"op":"put","key":"a/%d","value":"v","idempotency_key":"line-%d"}`+"\n", i, i)
	}
	a := s.Do("POST", "/v1/stream", body, append(headers, "Content-Type", "application/x-ndjson")...).WantStatus(200)
	return slices.Collect(strings.Lines(string(a.Body)))
}

func TestLateResends(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{})
	receipts := streamKeyedPuts(s, 40, 80, lateResend()...) // nothing is forgotten yet
	anonymous := s.Put("a/open", "v", "Idempotency-Key", "open")
	s.Pay(manifest.IdempotencyWindowSize)
	size := s.Put("a/last", "v").Seq + 1

	for _, r := range []struct{ method, path, body string }{
		{"PUT", "/v1/kv/a/last", "v"},
		{"DELETE", "/v1/kv/a/last", ""},
		{"POST", "/v1/batch", `{"ops":[{"op":"add","key":"n","amount":100}]}`},
	} {
		a := s.Do(r.method, r.path, []byte(r.body), lateResend("Idempotency-Key", "unknown", "Content-Type", "application/json")...)
		if !a.WantProblem(504, "outcome_unknown").Forgotten {
			t.Errorf("%s: got %s", r.method, a.Body)
		}
	}
	s.Do("PUT", "/v1/kv/payments/1", []byte("100"), lateResend("Idempotency-Key", "payment/1")...).WantStatus(201)
	s.Do("PUT", "/v1/kv/payments/1", []byte("200"), lateResend("Idempotency-Key", "payment/1")...).WantProblem(422, "idempotency_mismatch")
	s.Do("PUT", "/v1/kv/k", nil, "X-Scribe-Resend-Age", "soon").WantProblem(400, "bad_request")
	s.Do("POST", "/v1/stream", nil, "Content-Type", listwire.WritesMediaType, "X-Scribe-Resend-Age", "1").WantProblem(400, "bad_request")

	// A run that the ledger has never seen is not applied as a whole either.
	lines := slices.Concat(streamKeyedPuts(s, 100, 140, lateResend()...), streamKeyedPuts(s, 0, 80, lateResend()...))
	isRemembered := func(line string) bool { return !strings.Contains(line, `"forgotten":true`) }
	if len(lines) != 120 || slices.ContainsFunc(lines[:80], isRemembered) || !slices.Equal(lines[80:], receipts) {
		t.Errorf("got %v, want 80 forgotten lines and then %v", lines, receipts)
	}
	if rc := s.Put("a/prompt", "v", "Idempotency-Key", "prompt", "X-Scribe-Resend-Age", "1000"); rc.Seq != size {
		t.Errorf("a prompt resend got the seq %d, want %d", rc.Seq, size)
	}
	s.Put("a/unkeyed", "v", lateResend()...)

	// The first attempts precede the access keys.
	e2e.Protect(t, s)
	if rc := s.Put("a/open", "v", lateResend("Idempotency-Key", "open")...); rc.Seq != anonymous.Seq {
		t.Errorf("after protection, the resend got the seq %d, want %d", rc.Seq, anonymous.Seq)
	}
	s.Do("PUT", "/v1/kv/a/open", []byte("other"), lateResend("Idempotency-Key", "open")...).WantProblem(504, "outcome_unknown")
	if again := streamKeyedPuts(s, 40, 80, lateResend()...); !slices.Equal(again, receipts) {
		t.Errorf("after protection, the stream got %v, want %v", again, receipts)
	}
}
