package fsck

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// checkOrphans checks the segments that the manifest does not list, and incomplete uploads.
func (b *bucketChecker) checkOrphans() error {
	if b.state == nil {
		return nil
	}
	named := make(map[string]bool, len(b.state.Segments))
	for i := range b.state.Segments {
		named[objectOf(&b.state.Segments[i])] = true
	}
	for _, name := range slices.Sorted(maps.Keys(b.seen.names)) {
		if p, err := objstore.ParseSegmentName(name); err == nil && !named[name] {
			if isOld := b.rotation.remember(name); isOld {
				continue
			}
			if err := b.checkOrphan(name, p); err != nil {
				return err
			}
		}
	}
	var page objstore.UploadPage
	err := b.retry.Do(b.ctx, func(ctx context.Context) (err error) {
		page, err = b.store.Uploads(ctx, "", objstore.Upload{}, 0)
		return err
	})
	if err == nil && len(page.Uploads) > 0 {
		b.addNotice(KindLeftOver, page.Uploads[0].Key, "nothing: a cluster deletes abandoned uploads",
			"at least %d uploads are incomplete, the first being for this object", len(page.Uploads))
	}
	return nil
}

// checkOrphan checks a segment that the manifest does not list. If the segment's first and last
// entries match this ledger's, the segment has been compacted or is not published yet.
func (b *bucketChecker) checkOrphan(name string, p objstore.ParsedSegment) error {
	src := newStream(b.ctx, b.store, name, b.seen.names[name], func(int64) {})
	defer src.close()
	t, err := sstable.Open(src, sstable.Options{ResidentBytes: -1})
	corrupt := (*vfs.CorruptError)(nil)
	switch {
	case b.ctx.Err() != nil:
		return b.ctx.Err()
	case errors.As(err, &corrupt):
		b.addCorruption(KindForeign, name, corrupt.Offset, "nothing: no manifest names it", remedyForeign,
			"the object is not the segment that its name indicates: %s", corrupt.Reason)
		return nil
	case errors.Is(err, objstore.ErrNotFound): // deleted since the listing
		return nil
	case err != nil:
		b.addUnreadable(name, err)
		return nil
	}
	info := t.Info()
	if info.FirstSeq != p.FirstSeq || info.LastSeq != p.LastSeq || [8]byte(info.Root[:8]) != p.Root {
		b.addCorruption(KindForeign, name, 0, "nothing: no manifest names it", remedyForeign,
			"the object holds segment %s with root %s, which does not match its name", info.ID, info.Root)
		return nil
	}
	if p.LastSeq >= b.state.TreeSize {
		b.addNotice(KindLeftOver, name, "nothing: the next publication may name it",
			"segment %s is beyond the newest manifest: uploaded but not published", info.ID)
		return nil
	}
	for _, seq := range []uint64{p.FirstSeq, p.LastSeq} {
		if same, err := b.matchesTile(t, seq); err == nil && !same && b.hasFormerOwner() {
			b.addNotice(KindLeftOver, name, "nothing: the owner deletes it once it has discarded the former owner",
				"segment %s belongs to a former owner of the store: its entry %d differs from this ledger's", info.ID, seq)
			return nil
		} else if err == nil && !same {
			b.addCorruption(KindForeign, name, 0, "nothing: no manifest names it", remedyForeign,
				"the object is a segment of another ledger: its entry %d differs from this ledger's", seq)
			return nil
		}
	}
	b.addNotice(KindLeftOver, name, "nothing: a cluster deletes it eventually",
		"segment %s is not in the newest manifest: it has been compacted", info.ID)
	return nil
}

// hasFormerOwner reports whether the store has been taken over from another cluster.
func (b *bucketChecker) hasFormerOwner() bool {
	r, err := ownership.Read(b.ctx, b.store)
	return err == nil && (r.Previous != "" || r.KeepsFormer)
}

// matchesTile reports whether an entry's leaf in t matches the archive's tile.
func (b *bucketChecker) matchesTile(t *sstable.Table, seq uint64) (bool, error) {
	var leaf [1]merkle.Hash
	if err := t.Leaves(seq, leaf[:]); err != nil {
		return false, err
	}
	index := seq / merkle.TileWidth
	tile, _, err := b.readTile(merkle.Tile{Index: index, Width: merkle.TileWidthAt(0, index, b.state.TreeSize)})
	at := seq % merkle.TileWidth * merkle.HashSize
	if err != nil || uint64(len(tile)) < at+merkle.HashSize {
		return false, errors.Join(err, errCold)
	}
	return merkle.Hash(tile[at:]) == leaf[0], nil
}
