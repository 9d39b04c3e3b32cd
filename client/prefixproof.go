package client

import (
	"context"
	"encoding/json"

	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/merkle"
)

// ConsistencyProof fetches the root of the ledger's first from entries, and a proof that those
// entries are a prefix of the ledger at size to. It requires 0 < from <= to. It does not verify the
// proof; pass it to merkle.VerifyConsistency with roots that you trust.
func (c *Client) ConsistencyProof(ctx context.Context, from, to uint64) (root merkle.Hash, proof []merkle.Hash, err error) {
	var q query
	q.addUint("from", from)
	q.addUint("to", to)
	a, err := c.do(ctx, &call{method: "GET", target: "/v1/proof/consistency" + q.String(), limit: maxProofBytes})
	if err != nil {
		return root, nil, err
	}
	if proof, err = converted(verify.ParseConsistency(a.body, from, to)); err != nil {
		return root, nil, err
	}
	var w struct {
		Root wireHash `json:"from_root"`
	}
	if err = json.Unmarshal(a.body, &w); err == nil {
		root, err = w.Root.Decode()
	}
	if err != nil {
		err = invalidProof("history", "from_root: %w", err)
	}
	return root, proof, err
}
