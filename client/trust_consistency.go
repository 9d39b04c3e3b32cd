package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// checkConsistent checks that the smaller of two checkpoints is a prefix of the larger. A
// checkpoint smaller than the pin is valid, because one node may lag behind another.
func (t *trustedKeys) checkConsistent(ctx context.Context, via sender, pin, seen tlog.Checkpoint) error {
	if pin.Origin != seen.Origin {
		return t.checkAcrossOrigins(ctx, via, pin, seen)
	}
	return via.checkSameTree(ctx, pin, seen)
}

// checkSameTree checks the consistency of two checkpoints' trees, ignoring their origins.
func (via sender) checkSameTree(ctx context.Context, pin, seen tlog.Checkpoint) error {
	from, to := pin, seen
	if from.Size > to.Size {
		from, to = to, from
	}
	var proof []merkle.Hash
	if from.Size > 0 && from.Size < to.Size {
		var err error
		proof, err = via.fetchConsistency(ctx, from.Size, to.Size)
		switch {
		case err != nil && seen.Size < pin.Size && IsCode(err, CodeBadRequest):
			// The server does not have the pinned entries. It may only lag, so this is not a fork.
			return &RollbackError{Pinned: pin, Seen: seen, Err: err}
		case err != nil:
			return fmt.Errorf("checking against the pinned checkpoint of %d entries: %w", pin.Size, err)
		}
	}
	// Use the checkpoints' roots, not the roots that the server sends with the proof.
	if err := merkle.VerifyConsistency(from.Size, to.Size, from.Root, to.Root, proof); err != nil {
		return &ForkError{Pinned: pin, Seen: seen, Err: invalidProof("history", "%w", err)}
	}
	return nil
}

// An attachedConsistency is an unverified consistency proof that arrived with another response.
type attachedConsistency struct {
	from, to uint64
	proof    []merkle.Hash
}

// withConsistencyProof returns a sender that uses proof between two sizes, given in either order,
// instead of requesting one. The proof is verified like any other.
func (via sender) withConsistencyProof(a, b uint64, proof []merkle.Hash) sender {
	via.attached = &attachedConsistency{from: min(a, b), to: max(a, b), proof: proof}
	return via
}

func (via sender) fetchConsistency(ctx context.Context, from, to uint64) ([]merkle.Hash, error) {
	if known := via.attached; known != nil && known.from == from && known.to == to {
		return known.proof, nil
	}
	var q query
	q.addUint("from", from)
	q.addUint("to", to)
	a, err := via.do(ctx, &call{
		method: http.MethodGet,
		target: "/v1/proof/consistency" + q.String(),
		limit:  maxProofBytes,
	})
	if err != nil {
		return nil, err
	}
	return converted(verify.ParseConsistency(a.body, from, to))
}

// ConsistencyProof fetches the root of the ledger's first from entries, and a proof that those
// entries are a prefix of the ledger at size to. It requires 0 < from <= to. It does not verify the
// proof; pass it to merkle.VerifyConsistency with roots that you trust.
func (c *Client) ConsistencyProof(
	ctx context.Context, from, to uint64,
) (root merkle.Hash, proof []merkle.Hash, err error) {
	return c.direct().fetchConsistencyWithRoot(ctx, from, to)
}

// fetchConsistencyWithRoot implements Client.ConsistencyProof.
func (via sender) fetchConsistencyWithRoot(
	ctx context.Context, from, to uint64,
) (root merkle.Hash, proof []merkle.Hash, err error) {
	var q query
	q.addUint("from", from)
	q.addUint("to", to)
	a, err := via.do(ctx, &call{method: "GET", target: "/v1/proof/consistency" + q.String(), limit: maxProofBytes})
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
