package tier

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// uploadFile verifies and uploads a segment's local file. made is false if the object already
// existed.
func (j *uploader) uploadFile(ctx context.Context, g *manifest.Segment) (o objstore.SealedObject, made bool, err error) {
	part := ledger.SegmentPart{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Root: g.Root, Bytes: g.Bytes}
	file, err := j.host.Ledger().OpenSegment(part)
	if err != nil {
		return o, false, err
	}
	defer file.Close()
	src, err := segfile.NewFileSource(file.Name(), file.File)
	if err != nil {
		return o, false, err
	}
	sum, metaOffset, err := hashSegment(ctx, src, g)
	if j.host.Ledger().RebuildDerived(part, err) {
		sum, metaOffset, err = hashSegment(ctx, src, g)
	}
	if err != nil {
		j.host.SegmentDamaged(err) // repairs the file if the error is corruption
		return o, false, fmt.Errorf("verify the file: %w", err)
	}
	if err := j.checkMounted(ctx); err != nil {
		return o, false, err
	}
	if o, made, err = j.objects.Upload(ctx, SegmentFile(g, file, uint64(src.Size()), sum, metaOffset)); err != nil {
		return o, made, err
	}
	j.digests.addList(ctx, g)
	return o, made, j.checkMounted(ctx)
}

// uploadWithoutRecord is like uploadFile for a segment that has no upload of its own, because the log
// will not record its object. Calls must not overlap.
func (j *uploader) uploadWithoutRecord(ctx context.Context, g *manifest.Segment) (o objstore.SealedObject, made bool, err error) {
	j.withoutLog.Store(g)
	defer j.withoutLog.Store(nil)
	return j.uploadFile(ctx, g)
}

// SegmentFile returns the upload description of a segment's file, whose meta tail starts at
// metaOffset.
func SegmentFile(g *manifest.Segment, file io.ReaderAt, size uint64, sum [sha256.Size]byte, metaOffset uint64) objstore.SegmentFile {
	return objstore.SegmentFile{
		SegmentMetadata: objstore.SegmentMetadata{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Entries: g.Entries, Root: g.Root,
			MetaOffset: int64(metaOffset), MinKey: g.MinKey, MaxKey: g.MaxKey},
		Bytes: file, Size: int64(size), SHA256: &sum}
}

// hashSegment returns the SHA-256 of a segment's file and the offset of its meta tail. It verifies
// all checksums, and the leaf hashes against the root. It does not verify entries against their
// leaf hashes, which would take longer than the upload. The entries were verified when the file was
// built, and the scrubber verifies them again.
func hashSegment(ctx context.Context, src segfile.Source, g *manifest.Segment) (sum [sha256.Size]byte, metaOffset uint64,
	err error) {
	file, err := segfile.Open(src)
	if err != nil {
		return sum, 0, err
	}
	h := sha256.New()
	if err := file.CopyTo(&contextWriter{ctx, h}); err != nil {
		return sum, 0, err
	}
	table, err := openSegment(src, g)
	if err != nil {
		return sum, 0, err
	}
	return [sha256.Size]byte(h.Sum(nil)), table.MetaOffset(), table.VerifyMeta(ctx)
}

// contextWriter is a writer that fails once its context is done.
type contextWriter struct {
	ctx context.Context
	w   io.Writer
}

func (w *contextWriter) Write(p []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, err
	}
	return w.w.Write(p)
}

// openSegment opens a segment and checks it against its manifest entry.
func openSegment(src segfile.Source, g *manifest.Segment) (*sstable.Table, error) {
	expect := sstable.Info{ID: tlog.SegmentID(g.FirstSeq, g.LastSeq), FirstSeq: g.FirstSeq, LastSeq: g.LastSeq,
		Entries: g.Entries, Root: g.Root, MinKey: g.MinKey, MaxKey: g.MaxKey, FirstTime: g.FirstTime, LastTime: g.LastTime}
	return sstable.Open(src, sstable.Options{Expect: &expect, ResidentBytes: -1})
}

// checkOther reads an object that another member uploaded from its own file, and checks that it is
// the same segment.
func (j *uploader) checkOther(ctx context.Context, o objstore.SealedObject, _ objstore.SegmentMetadata) error {
	p, err := objstore.ParseSegmentName(o.Name)
	if err != nil {
		return err
	}
	g := j.segmentBeingUploaded(p.First())
	if g == nil {
		return fmt.Errorf("%s is not being uploaded", o.Name)
	}
	src, err := j.opts.Ranges.Open(o, nil)
	if err != nil {
		return err
	}
	metaOffset, err := VerifySegment(ctx, src.Uncached(), g)
	if err != nil {
		return err
	}
	if metaOffset != uint64(o.MetaOffset) {
		return &vfs.CorruptError{File: src.Name(), Offset: int64(metaOffset),
			Reason: fmt.Sprintf("the object's metadata puts the meta tail at %d", o.MetaOffset)}
	}
	return nil
}

// segmentBeingUploaded returns the segment whose first object name this is, or nil. The caller
// must not hold mu.
func (j *uploader) segmentBeingUploaded(name string) *manifest.Segment {
	if g := j.withoutLog.Load(); g != nil && objstore.SegmentName(g.FirstSeq, g.LastSeq, g.Root) == name {
		return g
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if u := j.byName[name]; u != nil {
		return &u.segment
	}
	return nil
}

// VerifySegment reads a whole segment, checks it against its manifest entry, and returns the offset
// of its meta tail.
func VerifySegment(ctx context.Context, src segfile.Source, g *manifest.Segment) (metaOffset uint64, err error) {
	table, err := openSegment(src, g)
	if err != nil {
		return 0, err
	}
	return table.MetaOffset(), table.Verify(ctx, nil)
}
