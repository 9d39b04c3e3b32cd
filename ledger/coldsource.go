package ledger

import (
	"errors"

	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
)

// errObjectMerged is the error of reading the object of a segment that was merged. The object may have been swept.
var errObjectMerged = errors.New(
	"the segment was merged meanwhile and its object is gone; it is read again once the merge's object is known here")

// coldSource reads the object of an evicted segment. A missing object is damage of the archive, unless the log has recorded a
// merge of the segment since: then nobody keeps the object good any more, and the compactor takes the merge from the store.
// Until then reads fail as they do when the store is away.
type coldSource struct {
	forwardingSource
	t *table
}

// ReadAt implements segfile.Source.
func (s coldSource) ReadAt(p []byte, off int64) (int, error) {
	n, err := s.Source.ReadAt(p, off)
	return n, s.explain(off, err)
}

// ReadFresh implements segfile.Refresher.
func (s coldSource) ReadFresh(p []byte, off int64) (n int, err error) {
	n, err = s.forwardingSource.ReadFresh(p, off)
	return n, s.explain(off, err)
}

// explain turns an error of the store into the one that readers get. The damage is reported all the same: if the store does
// not have the merge either, it has to come from another member.
func (s coldSource) explain(off int64, err error) error {
	if err == nil || uint64(off) >= s.t.object.MetaOffset || !errors.As(err, new(*vfs.CorruptError)) || !s.t.isMerged() {
		return err
	}
	s.t.owner.damage.report(err)
	return s.t.failed(errObjectMerged)
}

// isMerged says whether the log has recorded a merge that this segment is part of.
func (t *table) isMerged() bool {
	p := t.owner.partition.Load()
	if p == nil || t.last >= p.Size() {
		return false
	}
	r := p.Recorded[p.IndexOf(t.last)]
	return r.FirstSeq < t.first || r.FirstSeq == t.first && t.last < r.LastSeq
}

// forwardingSource wraps a source and forwards all optional methods of package segfile to it. A type that embeds it overrides
// what it changes.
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

// Coming implements segfile.Prefetcher.
func (s forwardingSource) Coming(off int64) bool {
	p, ok := s.Source.(segfile.Prefetcher)
	return ok && p.Coming(off)
}

// ReadFresh implements segfile.Refresher.
func (s forwardingSource) ReadFresh(p []byte, off int64) (int, error) {
	if r, ok := s.Source.(segfile.Refresher); ok {
		return r.ReadFresh(p, off)
	}
	return s.Source.ReadAt(p, off)
}
