package security

import (
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// BenchmarkEvidence makes and checks evidence for 10,000 records with values of 200 bytes, which
// are spread evenly over a ledger of a million keys.
func BenchmarkEvidence(b *testing.B) {
	const keys, customers, perBatch = 1_000_000, 100, 1000
	s := e2e.Start(b, e2e.Options{})
	value := strings.Repeat("v", 200)
	for first := 0; first < keys; first += perBatch {
		ops := make([]string, perBatch)
		for i := range ops {
			ops[i] = fmt.Sprintf(`{"op":"put","key":"customers/%d/%07d","value":%q}`, (first+i)%customers, first+i, value)
		}
		s.Batch(`{"ops":[` + strings.Join(ops, ",") + "]}").WantStatus(201)
	}
	verifiers := s.VerifierKeys()
	c, err := client.New([]string{s.URL("")}, client.Options{Verifiers: verifiers})
	if err != nil {
		b.Fatal(err)
	}
	makePage := func(b *testing.B) []byte {
		f, err := c.MakeEvidence(b.Context(), client.EvidenceOptions{Prefix: "customers/42/", History: true})
		if err != nil || len(f.Records) != keys/customers {
			b.Fatal("the evidence is incomplete: ", err)
		}
		page, err := f.HTML()
		if err != nil {
			b.Fatal(err)
		}
		return page
	}
	b.Run("make", func(b *testing.B) {
		for b.Loop() {
			makePage(b)
		}
	})
	b.Run("check", func(b *testing.B) {
		page := makePage(b)
		for b.Loop() {
			if _, err := client.CheckEvidence(page, verifiers...); err != nil {
				b.Fatal(err)
			}
		}
		b.ReportMetric(float64(len(page))/1e6, "MB")
	})
}
