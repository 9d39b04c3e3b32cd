package verify

import (
	"encoding/json"

	"github.com/scribe-ledger/scribe/merkle"
)

// ParseConsistency parses a consistency proof as strictly as ParseProof parses an inclusion proof.
func ParseConsistency(data []byte, from, to uint64) ([]merkle.Hash, error) {
	var w struct {
		From  *uint64    `json:"from"`
		To    *uint64    `json:"to"`
		Root  WireHash   `json:"to_root"`
		Proof []WireHash `json:"proof"`
	}
	if len(data) > MaxProofBytes {
		return nil, invalidProof("history", "response has %d bytes, want at most %d", len(data), MaxProofBytes)
	}
	if err := json.Unmarshal(data, &w); err != nil {
		return nil, invalidProof("history", "invalid response: %w", err)
	}
	if w.From == nil || w.To == nil || *w.From != from || *w.To != to {
		return nil, invalidProof("history", "response is not a proof from %d to %d", from, to)
	}
	_, hashes, err := parsePath(w.Root, w.Proof)
	if err != nil {
		return nil, invalidProof("history", "%w", err)
	}
	return hashes, nil
}
