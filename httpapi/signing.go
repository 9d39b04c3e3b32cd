package httpapi

import (
	"time"

	"github.com/scribe-ledger/scribe/internal/base/runbook"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// signingJSON is how the ledger's signatures are, in /health and /metrics.
type signingJSON struct {
	Origin    string        `json:"origin"`
	HasKey    bool          `json:"has_key"`   // this node has a private key of the ledger
	Signed    uint64        `json:"signed"`    // entries that the newest signed checkpoint covers
	Published uint64        `json:"published"` // and those of the one that GET /checkpoint shows
	Problem   string        `json:"problem,omitempty"`
	Runbook   string        `json:"runbook,omitempty"`
	Witnesses []witnessJSON `json:"witnesses,omitempty"`
}

type witnessJSON struct {
	Name       string `json:"name"`
	Cosigned   uint64 `json:"cosigned"`
	CosignedAt string `json:"cosigned_at,omitempty"`
	Problem    string `json:"problem,omitempty"`
	Runbook    string `json:"runbook,omitempty"`
}

// signingOf is nil while nothing is known of signatures. A problem with them, or with a witness, is none of the node: it serves as before.
func signingOf(s nodeapi.SigningStatus) *signingJSON {
	if s.Origin == "" && s.Problem == "" {
		return nil
	}
	out := &signingJSON{Origin: s.Origin, HasKey: s.HasKey, Signed: s.Signed, Published: s.Shown, Problem: s.Problem,
		Runbook: runbook.NotSigned.LinkFor(s.Problem)}
	for _, w := range s.Witnesses {
		one := witnessJSON{Name: w.Name, Cosigned: w.Cosigned, Problem: w.Problem, Runbook: runbook.NotSigned.LinkFor(w.Problem)}
		if !w.CosignedAt.IsZero() {
			one.CosignedAt = w.CosignedAt.UTC().Format(time.RFC3339)
		}
		out.Witnesses = append(out.Witnesses, one)
	}
	return out
}
