package readonly

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// coveringCheckpoint returns the checkpoint for proofs. An archive has only the published
// checkpoint.
func (e *publication) coveringCheckpoint(uint64) (sign.Signed, error) {
	return e.signedCheckpoint(), nil
}

// ProveLatest is like Ledger.ProveLatest, using the published checkpoint.
func (a *Archive) ProveLatest(key []byte, opts ledger.LatestOptions, _ ledger.Cover) (*ledger.LatestProof, error) {
	return readCurrent(a, func(e *publication) (*ledger.LatestProof, error) {
		return e.ledger.ProveLatest(key, opts, e.coveringCheckpoint)
	})
}

// requireSigned returns coveringCheckpoint, or sign.ErrNoSigner if the published checkpoint is unsigned.
func (e *publication) requireSigned(seq uint64) (sign.Signed, error) {
	if _, signatures, _ := tlog.ParseCheckpoint(string(e.Note)); signatures == "" {
		return sign.Signed{}, sign.ErrNoSigner
	}
	return e.coveringCheckpoint(seq)
}

// ProveState is like Ledger.ProveState, using the published checkpoint, which must be signed.
func (a *Archive) ProveState(opts ledger.StateProofOptions, _ ledger.Cover) (*ledger.StateProof, error) {
	return readCurrent(a, func(e *publication) (*ledger.StateProof, error) {
		return e.ledger.ProveState(opts, e.requireSigned)
	})
}

// ProveIndexState is like Ledger.ProveIndexState, using the published checkpoint, which must be signed.
func (a *Archive) ProveIndexState(opts ledger.IndexProofOptions, held stateproof.Held, _ ledger.Cover) (*ledger.StateProof, error) {
	return readCurrent(a, func(e *publication) (*ledger.StateProof, error) {
		return e.ledger.ProveIndexState(opts, held, e.requireSigned)
	})
}

// ProveRange is like Ledger.ProveRange, using the published checkpoint.
func (a *Archive) ProveRange(opts ledger.RangeProofOptions, _ ledger.Cover) (*ledger.RangeProof, error) {
	return readCurrent(a, func(e *publication) (*ledger.RangeProof, error) {
		return e.ledger.ProveRange(opts, e.coveringCheckpoint)
	})
}

// ProveHistory is like Ledger.ProveHistory, using the published checkpoint.
func (a *Archive) ProveHistory(key []byte, opts ledger.HistoryProofOptions, _ ledger.Cover) (*ledger.RangeProof, error) {
	return readCurrent(a, func(e *publication) (*ledger.RangeProof, error) {
		return e.ledger.ProveHistory(key, opts, e.coveringCheckpoint)
	})
}

// ProveEvidence is like Ledger.ProveEvidence, using the published checkpoint.
func (a *Archive) ProveEvidence(opts ledger.EvidenceOptions, _ ledger.Cover) (*ledger.Evidence, error) {
	return readCurrent(a, func(e *publication) (*ledger.Evidence, error) {
		return e.ledger.ProveEvidence(opts, e.coveringCheckpoint)
	})
}

// ProveIndex is like Ledger.ProveIndex, using the published checkpoint.
func (a *Archive) ProveIndex(opts ledger.IndexProofOptions, _ ledger.Cover) (*ledger.IndexProof, error) {
	return readCurrent(a, func(e *publication) (*ledger.IndexProof, error) {
		return e.ledger.ProveIndex(opts, e.coveringCheckpoint)
	})
}

// Provable does nothing, because all published entries are sealed.
func (a *Archive) Provable(context.Context, []byte, []byte, uint64) error { return nil }
