package readonly

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// coveringCheckpoint returns the checkpoint for proofs. An archive has only the published
// checkpoint.
func (e *publication) coveringCheckpoint(uint64) (sign.Signed, error) {
	return e.signedCheckpoint(), nil
}

// ProveLatest is like Prover.ProveLatest, using the published checkpoint.
func (a *Archive) ProveLatest(key []byte, opts prove.LatestOptions, _ prove.Cover) (*prove.LatestProof, error) {
	return readCurrent(a, func(e *publication) (*prove.LatestProof, error) {
		return e.prover.ProveLatest(key, opts, e.coveringCheckpoint)
	})
}

// requireSigned returns coveringCheckpoint, or sign.ErrNoSigner if the published checkpoint is unsigned.
func (e *publication) requireSigned(seq uint64) (sign.Signed, error) {
	if _, signatures, _ := tlog.ParseCheckpoint(string(e.Note)); signatures == "" {
		return sign.Signed{}, sign.ErrNoSigner
	}
	return e.coveringCheckpoint(seq)
}

// ProveState is like Prover.ProveState, using the published checkpoint, which must be signed.
func (a *Archive) ProveState(opts prove.StateProofOptions, _ prove.Cover) (*prove.StateProof, error) {
	return readCurrent(a, func(e *publication) (*prove.StateProof, error) {
		return e.prover.ProveState(opts, e.requireSigned)
	})
}

// ProveIndexState is like Prover.ProveIndexState, using the published checkpoint, which must be signed.
func (a *Archive) ProveIndexState(opts prove.IndexProofOptions, held stateproof.Held, _ prove.Cover) (*prove.StateProof, error) {
	return readCurrent(a, func(e *publication) (*prove.StateProof, error) {
		return e.prover.ProveIndexState(opts, held, e.requireSigned)
	})
}

// ProveRange is like Prover.ProveRange, using the published checkpoint.
func (a *Archive) ProveRange(opts prove.RangeProofOptions, _ prove.Cover) (*prove.RangeProof, error) {
	return readCurrent(a, func(e *publication) (*prove.RangeProof, error) {
		return e.prover.ProveRange(opts, e.coveringCheckpoint)
	})
}

// ProveHistory is like Prover.ProveHistory, using the published checkpoint.
func (a *Archive) ProveHistory(key []byte, opts prove.HistoryProofOptions, _ prove.Cover) (*prove.RangeProof, error) {
	return readCurrent(a, func(e *publication) (*prove.RangeProof, error) {
		return e.prover.ProveHistory(key, opts, e.coveringCheckpoint)
	})
}

// ProveEvidence is like Prover.ProveEvidence, using the published checkpoint.
func (a *Archive) ProveEvidence(opts prove.EvidenceOptions, _ prove.Cover) (*prove.Evidence, error) {
	return readCurrent(a, func(e *publication) (*prove.Evidence, error) {
		return e.prover.ProveEvidence(opts, e.coveringCheckpoint)
	})
}

// ProveIndex is like Prover.ProveIndex, using the published checkpoint.
func (a *Archive) ProveIndex(opts prove.IndexProofOptions, _ prove.Cover) (*prove.IndexProof, error) {
	return readCurrent(a, func(e *publication) (*prove.IndexProof, error) {
		return e.prover.ProveIndex(opts, e.coveringCheckpoint)
	})
}

// Provable does nothing, because all published entries are sealed.
func (a *Archive) Provable(context.Context, []byte, []byte, uint64) error { return nil }
