package fsck

import (
	"slices"

	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// compactedSince returns the objects that the checked manifest lists but a newer publication does
// not. The cluster may have deleted them.
func (b *bucketChecker) compactedSince(now archive.Latest) map[string]bool {
	p, err := archive.ReadWithoutWindow(b.ctx, b.store, now)
	if err != nil || b.state == nil {
		return nil
	}
	merged := make(map[string]bool)
	for i := range b.state.Segments {
		merged[objectOf(&b.state.Segments[i])] = true
	}
	for i := range p.State.Segments {
		delete(merged, objectOf(&p.State.Segments[i]))
	}
	return merged
}

// checkConcurrentPublication withdraws findings that were caused by a publication during the check,
// namely stale pointers and missing compacted segments.
func (b *bucketChecker) checkConcurrentPublication() error {
	if b.latest.Version == 0 {
		return nil
	}
	now, err := archive.ReadLatest(b.ctx, b.store)
	if err != nil || now.Version <= b.latest.Version {
		return nil
	}
	r, merged, swept := b.report, b.compactedSince(now), 0
	r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool {
		switch {
		case f.Kind == KindStale:
			r.Damaged--
		case f.Kind == KindSegmentMissing && merged[f.File]:
			r.Damaged--
			swept++
		case f.Kind == KindUnreadable && merged[f.File]:
			r.Unread--
			swept++
		default:
			return false
		}
		return true
	})
	if swept > 0 {
		b.addNotice(KindNotChecked, objstore.SegmentPrefix, "check again",
			"%d segments were compacted and deleted during the check", swept)
	}
	b.addNotice(KindNote, objstore.LatestName, "", "version %d was published during the check of version %d",
		now.Version,
		b.latest.Version)
	return nil
}
