package e2e

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/client"
)

// CheckManyAccounts reads what WriteAccounts wrote with GetMany.
func CheckManyAccounts(t testing.TB, c *client.Client, consistency client.Consistency) {
	t.Helper()
	got, err := c.GetMany(t.Context(), []string{"a/1", "a/gone", "a/2", "a/never"}, client.GetOptions{Consistency: consistency})
	if err != nil {
		t.Errorf("GetMany with %+v: %v", consistency, err)
	} else if v := got.Values; v[0] == nil || string(v[0].Data) != "new" || v[1] != nil || v[2] == nil || string(v[2].Data) != "old" || v[3] != nil {
		t.Errorf("GetMany with %+v: %+v", consistency, v)
	}
}

// A payment is a write with an idempotency key, and its first response.
type payment struct {
	t       testing.TB
	receipt []byte
	outcome []byte
}

func (s *Process) sendPayment(amount string) *Response {
	return s.Do("PUT", "/v1/kv/payments/1", []byte(amount), "Idempotency-Key", "payment/1")
}

// Pay writes the payment, followed by enough keyed writes to evict its key from the window.
func (s *Process) Pay(others int) *payment {
	p := &payment{t: s.T, receipt: s.sendPayment("100").WantStatus(201).Body}
	p.outcome = s.Get("/v1/idempotency/payment/1").WantStatus(200).Body
	s.StreamAll("application/x-ndjson", others, func(b []byte, i uint64) []byte {
		return fmt.Appendf(b, `{"op":"put","key":"log","value":"","idempotency_key":"log-%d"}`+"\n", i)
	})
	return p
}

// Retry checks that each node remembers the payment.
func (p *payment) Retry(after string, nodes ...*Process) {
	p.t.Helper()
	for _, s := range nodes {
		if got := s.sendPayment("100").WantStatus(201).Body; !bytes.Equal(got, p.receipt) {
			p.t.Fatalf("after %s, the retry got %s, want %s", after, got, p.receipt)
		}
		s.sendPayment("200").WantProblem(422, "idempotency_mismatch")
		if got := s.Get("/v1/idempotency/payment/1").WantStatus(200).Body; !bytes.Equal(got, p.outcome) {
			p.t.Fatalf("after %s, the outcome is %s, want %s", after, got, p.outcome)
		}
		if versions := s.GetNDJSON("/v1/history/payments/1"); len(versions) != 1 {
			p.t.Fatalf("after %s, the ledger has the payment %d times", after, len(versions))
		}
	}
}
