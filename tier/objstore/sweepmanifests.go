package objstore

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/merkle"
)

// maxLockedManifests is the number of locked manifests after which the sweep stops trying. Later
// manifests are newer and therefore also locked.
const maxLockedManifests = 16

// sweepManifestPage sweeps one page of manifests in order of tree size, along with partial tiles
// that full tiles have superseded. Checkpoints are kept.
//
// A manifest is deleted once a manifest of a larger tree is older than Age. Readers of the old
// manifest therefore have that long to reread the "latest" pointer. The published size only grows,
// so that pointer never returns to the manifest of a smaller tree. Manifests of the published size
// are kept.
func (s *sweep) sweepManifestPage(ctx context.Context) error {
	page, err := s.store.List(ctx, ManifestPrefix, s.at.after, 0)
	if err != nil {
		return err
	}
	locked, next := s.result.Locked, s.largestAgedSize(page.Objects)
	for _, o := range page.Objects {
		s.result.Listed++
		s.at.after = o.Key
		if p, err := ParseManifestName(o.Key); err == nil && p.TreeSize < next && o.Modified.Before(s.cutoff) &&
			(s.opts.HeldManifest == nil || !s.opts.HeldManifest(o)) {
			if err = s.deletePartialTiles(ctx, p.TreeSize, next); err == nil {
				err = s.deleteObject(ctx, o)
			}
			if err = s.recordOutcome(ctx, err); err != nil {
				return err
			}
		}
		if s.result.Locked-locked == maxLockedManifests {
			page.Next = ""
			break
		}
	}
	s.at.after = page.Next
	if page.Next == "" {
		s.at.stage++
	}
	return nil
}

// largestAgedSize returns the tree size of the largest published manifest in page that is older
// than Age, or 0.
func (s *sweep) largestAgedSize(page []Object) (size uint64) {
	for _, o := range page {
		p, err := ParseManifestName(o.Key)
		if err == nil && p.TreeSize <= s.opts.Published && o.Modified.Before(s.cutoff) {
			size = max(size, p.TreeSize)
		}
	}
	return size
}

// deletePartialTiles deletes the partial tiles at the right edge of a tree once a larger tree has
// the corresponding full tiles. This includes the partial tiles of earlier trees. Until then
// partial tiles are kept, because a C2SP tlog-tiles client may request any of them.
func (s *sweep) deletePartialTiles(ctx context.Context, size, next uint64) error {
	for level, n := 0, size; n > 0; level, n = level+1, n>>merkle.TileHeight {
		full := merkle.Tile{Level: level, Index: n / merkle.TileWidth, Width: merkle.TileWidth}
		if n%merkle.TileWidth == 0 || merkle.TileWidthAt(level, full.Index, next) < merkle.TileWidth {
			continue
		}
		page, err := s.store.List(ctx, TileName(full)+".p/", "", 0) // at most 255
		if err != nil {
			return err
		}
		for _, o := range page.Objects {
			if err := s.store.Delete(ctx, o.Key); err != nil && !errors.Is(err, ErrLocked) {
				return err
			}
		}
	}
	return nil
}
