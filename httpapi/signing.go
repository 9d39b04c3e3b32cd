package httpapi

import (
	"time"

	"github.com/scribe-ledger/scribe/internal/base/runbook"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// signingJSON is the signing status in /health and /metrics.
type signingJSON struct {
	Origin    string        `json:"origin"`
	HasKey    bool          `json:"has_key"`   // this node has one of the ledger's private signing keys
	Signed    uint64        `json:"signed"`    // size of the latest signed checkpoint
	Published uint64        `json:"published"` // size of the checkpoint that GET /checkpoint returns
	Problem   string        `json:"problem,omitempty"`
	Runbook   string        `json:"runbook,omitempty"`
	Witnesses []witnessJSON `json:"witnesses,omitempty"`
	Holders   holdersJSON   `json:"holders,omitzero"`
}

// holdersJSON is a nodeapi.KeyHolders.
type holdersJSON struct {
	Voters  int    `json:"voters"`
	Quorum  int    `json:"quorum"`
	Problem string `json:"problem,omitempty"`
}

type witnessJSON struct {
	Name       string `json:"name"`
	Cosigned   uint64 `json:"cosigned"`
	CosignedAt string `json:"cosigned_at,omitempty"`
	Problem    string `json:"problem,omitempty"`
	Runbook    string `json:"runbook,omitempty"`
}

// signingOf converts the node's signing status to JSON. It returns nil if there is no status yet. A
// signing or witness problem does not affect the node's ability to serve.
func signingOf(s nodeapi.SigningStatus) *signingJSON {
	if s.Origin == "" && s.Problem == "" {
		return nil
	}
	out := &signingJSON{Origin: s.Origin, HasKey: s.HasKey, Signed: s.Signed, Published: s.Shown, Problem: s.Problem,
		Runbook: runbook.NotSigned.LinkFor(s.Problem), Holders: holdersJSON(s.Holders)}
	for _, w := range s.Witnesses {
		one := witnessJSON{Name: w.Name, Cosigned: w.Cosigned, Problem: w.Problem, Runbook: runbook.NotSigned.LinkFor(w.Problem)}
		if !w.CosignedAt.IsZero() {
			one.CosignedAt = w.CosignedAt.UTC().Format(time.RFC3339)
		}
		out.Witnesses = append(out.Witnesses, one)
	}
	return out
}
