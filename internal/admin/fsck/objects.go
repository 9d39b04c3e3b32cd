package fsck

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// checkObjects checks the object of every listed segment in seq order, and then the ledger as a
// whole.
func (b *bucketChecker) checkObjects() error {
	b.tree = newTreeCheck(b.checker)
	if b.state == nil {
		return b.checkWithoutManifest()
	}
	b.walk = &tileWalk{compare: b.streams.compareAsync}
	b.tree.leaf = func(leaf merkle.Hash) { b.walk.addNode(0, leaf) }
	b.tree.fallback = b.addTiles
	b.records.expect(b.listedSegments(), nil)
	for _, s := range b.listedSegments() {
		if err := b.checkObject(s); err != nil {
			return err
		}
	}
	b.tree.finish()
	b.checkRecords()
	return nil
}

// checkWithoutManifest checks each segment in the store on its own.
func (b *bucketChecker) checkWithoutManifest() error {
	b.tree.broken = "there is no manifest"
	for _, name := range slices.Sorted(maps.Keys(b.seen.names)) {
		p, err := objstore.ParseSegmentName(name)
		if err != nil {
			continue // a pointer
		}
		s := &manifest.Segment{FirstSeq: p.FirstSeq, LastSeq: p.LastSeq, Entries: p.LastSeq - p.FirstSeq + 1}
		b.total += b.seen.names[name]
		if err := b.checkObjectAs(s, name, b.seen.names[name], merkle.Hash{}); err != nil {
			return err
		}
	}
	return nil
}

// checkObject checks the object of a listed segment.
func (b *bucketChecker) checkObject(s *manifest.Segment) error {
	name := objectOf(s)
	size, err := b.sizeOf(name)
	switch {
	case b.ctx.Err() != nil:
		return b.ctx.Err()
	case errors.Is(err, objstore.ErrNotFound):
		b.addCorruption(KindSegmentMissing, name, 0, lostOf(s), remedyObject, "the object is missing")
		b.tree.skipSegment(s)
		return nil
	case err != nil:
		b.addUnreadable(name, err)
		b.tree.skipSegment(s)
		return nil
	case !isNameOf(s, name):
		b.addCorruption(KindManifest, b.places.manifest, 0, "", remedyArchiveManifest,
			"the manifest names %s as the object of segment %s with root %s", name,
			idOf(s), s.Root)
	}
	return b.checkObjectAs(s, name, size, s.Object.SHA256)
}

// isNameOf reports whether name is a valid object name for s.
func isNameOf(s *manifest.Segment, name string) bool {
	p, err := objstore.ParseSegmentName(name)
	return err == nil && p.First() == objstore.SegmentName(s.FirstSeq, s.LastSeq, s.Root)
}

// sizeOf returns the size of an object. If the object was not in the listing, it queries the store,
// because a listing does not prove absence.
func (b *bucketChecker) sizeOf(name string) (int64, error) {
	size, ok := b.seen.names[name]
	if ok {
		return size, nil
	}
	var o objstore.Object
	err := b.retry.Do(b.ctx, func(ctx context.Context) (err error) {
		o, err = b.store.Head(ctx, name)
		return err
	})
	return o.Size, err
}

// checkObjectAs verifies an object as segment s: its checksums, entries and root, and its SHA-256
// if known.
func (b *bucketChecker) checkObjectAs(s *manifest.Segment, name string, size int64, sum merkle.Hash) error {
	src := newStream(b.ctx, b.store, name, size, b.advanceProgress)
	defer src.close()
	src.hashShares(b.shares)
	b.report.Checked.Segments++
	b.part = func(offset int64) string { return sstable.Part(src, s.Entries, uint64(offset)) }
	defer func() { b.part = nil }()
	t, err := sstable.Open(src, sstable.Options{Cache: b.cache, ResidentBytes: -1})
	if want := int64(s.Object.Bytes); s.Object.Exists() && size != want && (err != nil || describeMismatch(t.Info(), s) == "") {
		b.addCorruption(KindSegmentSize, name, min(size, want), lostOf(s), remedyObject,
			"the object has %d bytes, the manifest says %d", size, want)
		b.tree.skipSegment(s)
		return nil
	}
	if err != nil {
		b.reportOpenError(name, lostOf(s), err)
		b.tree.skipSegment(s)
		return b.ctx.Err()
	}
	info := t.Info()
	p, _ := objstore.ParseSegmentName(name)
	if [8]byte(info.Root[:8]) != p.Root || (s.Object.Exists() && describeMismatch(info, s) != "") {
		b.addCorruption(KindSegmentWrong, name, 0, lostOf(s), remedyObject,
			"the object holds segment %s with root %s, which does not match its name",
			info.ID, info.Root)
		b.tree.skipSegment(s)
		return nil
	}
	whole, err := b.verifySegment(t, s, name)
	if err != nil || !whole || sum == (merkle.Hash{}) {
		return err // any corruption has already been located
	}
	return b.compareSum(src, sum)
}

// compareSum compares the SHA-256 of an otherwise intact object with the recorded one.
func (b *bucketChecker) compareSum(src *stream, want merkle.Hash) error {
	got, err := src.finishHash()
	if err == nil && got != want { // the data may have been corrupted in transit
		got, err = src.rehash()
	}
	switch {
	case b.ctx.Err() != nil:
		return b.ctx.Err()
	case err != nil:
		b.addUnreadable(src.name, err)
	case got != want:
		b.addCorruption(KindSegmentHash, src.name, 0, "nothing needed for reads", remedyObject,
			"the object's SHA-256 is %s, the manifest says %s; all of its entries are correct", got, want)
	}
	return nil
}

// reportOpenError reports an error from opening an object as a segment.
func (b *bucketChecker) reportOpenError(name, lost string, err error) {
	if errors.As(err, new(*vfs.CorruptError)) {
		b.reportError(KindSegmentDamaged, name, lost, remedyObject, err)
		return
	}
	b.addUnreadable(name, err)
}
