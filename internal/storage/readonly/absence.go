package readonly

import (
	"context"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/sign"
)

// cover gives proofs of the edition the checkpoint that was published, which is the only one.
func (e *edition) cover(uint64) (sign.Signed, error) { return e.published(), nil }

// ProveLatest is Ledger.ProveLatest, under the checkpoint that was published.
func (a *Archive) ProveLatest(key []byte, _ ledger.Cover) (*ledger.LatestProof, error) {
	return read(a, func(e *edition) (*ledger.LatestProof, error) { return e.ledger.ProveLatest(key, e.cover) })
}

// ProveRange is Ledger.ProveRange, under the checkpoint that was published.
func (a *Archive) ProveRange(opts ledger.RangeProofOptions, _ ledger.Cover) (*ledger.RangeProof, error) {
	return read(a, func(e *edition) (*ledger.RangeProof, error) { return e.ledger.ProveRange(opts, e.cover) })
}

// Provable has nothing to prepare: all that is published is sealed.
func (a *Archive) Provable(context.Context, []byte, []byte, uint64) error { return nil }
