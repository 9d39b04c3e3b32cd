package backup

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// rewind discards the publications that p does not continue, with the manifests and segments that only
// they have. fsck would report those as parts of another ledger.
func rewind(ctx context.Context, store objstore.Store, p archive.Publication) error {
	h, isOwn := archive.History{Tree: p.Tree}, make(map[string]bool)
	for _, g := range p.State.Segments {
		h.Boundaries, isOwn[g.Object.Name] = append(h.Boundaries, g.FirstSeq), true
	}
	if err := archive.Rewind(ctx, store, h); err != nil {
		return err
	}
	now, err := archive.ReadLatest(ctx, store)
	if err != nil && !errors.Is(err, archive.ErrNothingPublished) {
		return err
	}
	if err := deleteIf(ctx, store, objstore.ManifestPrefix, func(name string) bool {
		m, err := objstore.ParseManifestName(name)
		return err == nil && m.TreeSize > now.TreeSize
	}); err != nil {
		return err
	}
	return deleteIf(ctx, store, objstore.SegmentPrefix, func(name string) bool {
		g, err := objstore.ParseSegmentName(name)
		return err == nil && g.LastSeq >= now.TreeSize && !isOwn[name]
	})
}

// deleteIf deletes the matching objects with a prefix, except those under a retention lock.
func deleteIf(ctx context.Context, store objstore.Store, prefix string, matches func(name string) bool) error {
	objects, err := listAll(ctx, store, prefix)
	if err != nil {
		return err
	}
	for _, o := range objects {
		if !matches(o.Key) {
			continue
		}
		if err := store.Delete(ctx, o.Key); err != nil && !errors.Is(err, objstore.ErrLocked) {
			return err
		}
	}
	return nil
}
