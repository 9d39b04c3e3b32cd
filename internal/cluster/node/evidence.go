package node

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// InspectStore returns the evidence that a cold tier holds for bootstrap.Evaluate. It only reads,
// and does not retry. t may be nil.
func InspectStore(ctx context.Context, t *tier.Options) (s bootstrap.Store) {
	if t == nil {
		return s
	}
	s.Name = t.Store.Name()
	// note records the result of reading an object, and reports whether the object exists.
	note := func(err error) bool {
		switch {
		case err == nil, vfs.IsCorrupt(err), errors.Is(err, archive.ErrFormat):
			s.InUse = true
			return true
		case errors.Is(err, objstore.ErrNotFound), errors.Is(err, objstore.ErrNoBucket), errors.Is(err, archive.ErrNothingPublished):
		default:
			s.Problem = nodeapi.Line(objstore.Describe(err))
		}
		return false
	}
	latest, err := archive.ReadLatest(ctx, t.Store)
	s.Published, s.Ledger = note(err), latest.LedgerID
	if s.Published || s.Problem != "" {
		return s
	}
	id, err := archive.ReadIdentity(ctx, t.Store)
	if note(err) {
		s.Ledger = id.LedgerID
	}
	if s.InUse || s.Problem != "" {
		return s
	}
	// The store may still hold segments even if latest and ledger.json are both lost.
	if page, err := t.Store.List(ctx, objstore.SegmentPrefix, "", 1); err != nil || len(page.Objects) > 0 {
		note(err)
	}
	return s
}
