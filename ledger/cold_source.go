package ledger

import (
	"context"
	"errors"
	"io"

	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
)

// errObjectCompacted is returned when a segment's object cannot be read and the segment has been
// compacted. The object may have been garbage collected.
var errObjectCompacted = errors.New(
	"the segment was compacted and its object deleted; reads resume once this node has the new object")

// A coldSource reads the object of an evicted segment. A missing object normally means that the
// archive is corrupt. The exception is a segment whose compaction the log has since recorded. That
// segment's object is no longer maintained, and the compactor adopts the compacted segment's object
// instead. Until then, reads fail as if the store were unavailable.
type coldSource struct {
	forwardingSource
	t *table
}

// ReadAt implements segfile.Source.
func (s coldSource) ReadAt(p []byte, off int64) (int, error) {
	n, err := s.Source.ReadAt(p, off)
	return n, s.translateError(off, err)
}

// ReadFresh implements segfile.Refresher.
func (s coldSource) ReadFresh(p []byte, off int64) (n int, err error) {
	if t := s.t; t.hasLocally(off) && t.file != nil && t.owner.views.isCurrent(t) {
		return t.fetchFromTail(p, off)
	}
	n, err = s.forwardingSource.ReadFresh(p, off)
	return n, s.translateError(off, err)
}

// fetchFromTail reads from the object what is corrupt in the local metadata tail, and reports the
// corruption so that the tail is renewed.
func (t *table) fetchFromTail(p []byte, off int64) (int, error) {
	s := t.owner
	s.corruption.report(t.wrapError(&vfs.CorruptError{File: s.fileOf(t), Offset: t.offsetInTail(off),
		Reason: "metadata tail: checksum mismatch"}))
	ctx, cancel := s.coldContext(context.Background())
	defer cancel()
	r, err := s.opts.Cold.Fetch(ctx, t.object, uint64(off), uint64(len(p)))
	if err != nil {
		return 0, err
	}
	defer r.Close()
	return io.ReadFull(r, p)
}

// translateError converts a store error to the error returned to readers. Even for a segment that
// has been compacted, it reports the corruption to the node. The store may also lack the object of
// the compaction's output, and another member must then supply that object.
func (s coldSource) translateError(off int64, err error) error {
	if err == nil || s.t.hasLocally(off) || !errors.As(err, new(*vfs.CorruptError)) || !s.t.isCompacted() {
		return err
	}
	s.t.owner.corruption.report(err)
	return s.t.wrapError(errObjectCompacted)
}

// isCompacted reports whether the log has recorded a compaction that includes this segment.
func (t *table) isCompacted() bool {
	p := t.owner.partition.Load()
	if p == nil || t.last >= p.size() {
		return false
	}
	r := p.recorded[p.indexOf(t.last)]
	return r.FirstSeq < t.first || (r.FirstSeq == t.first && t.last < r.LastSeq)
}

// A forwardingSource wraps a source and forwards all of segfile's optional methods to it. Other
// types embed it and override individual methods.
type forwardingSource struct{ segfile.Source }

// Lend implements segfile.Lender.
func (s forwardingSource) Lend(off, n int64) ([]byte, segfile.Loan) {
	if p, ok := s.Source.(segfile.Lender); ok {
		return p.Lend(off, n)
	}
	return nil, nil
}

// Prefetch implements segfile.Prefetcher.
func (s forwardingSource) Prefetch(off, n int64) bool {
	p, ok := s.Source.(segfile.Prefetcher)
	return !ok || p.Prefetch(off, n)
}

// IsPrefetched implements segfile.Prefetcher.
func (s forwardingSource) IsPrefetched(off int64) bool {
	p, ok := s.Source.(segfile.Prefetcher)
	return ok && p.IsPrefetched(off)
}

// ReadFresh implements segfile.Refresher.
func (s forwardingSource) ReadFresh(p []byte, off int64) (int, error) {
	if r, ok := s.Source.(segfile.Refresher); ok {
		return r.ReadFresh(p, off)
	}
	return s.Source.ReadAt(p, off)
}
