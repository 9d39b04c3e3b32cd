package fsck

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// This file keeps the publications and the sweep of a running ledger, and a take-over, from looking like
// damage.

// begin notes the publication that precedes the listing. It returns archive.ErrReplaced during a take-over.
func (b *bucketChecker) begin() error {
	// checkPointers reports a pointer that cannot be read.
	_ = b.retry.Do(b.ctx, func(ctx context.Context) error {
		latest, err := archive.ReadLatest(ctx, b.store)
		if err == nil {
			b.initial = latest
		}
		return err
	})
	if errors.Is(archive.CheckReplaced(b.ctx, b.store, archive.Latest{}), archive.ErrReplaced) {
		return archive.ErrReplaced
	}
	return nil
}

// checkReplaced returns archive.ErrReplaced if the check has findings, and a take-over has overlapped with it.
func (b *bucketChecker) checkReplaced() error {
	if b.report.Damaged+b.report.Unread == 0 {
		return nil
	}
	for _, read := range slices.Compact([]archive.Latest{b.initial, b.latest}) {
		if errors.Is(archive.CheckReplaced(b.ctx, b.store, read), archive.ErrReplaced) {
			return archive.ErrReplaced
		}
	}

	// The findings of an abandoned take-over stand, but their own remedies would not help.
	if isAbandoned, _ := archive.HasUnfinishedRewind(b.ctx, b.store); isAbandoned {
		b.addNotice(KindNote, objstore.LatestName, "repeat the scribe backup or scribe store take before you act on the other findings",
			"a take-over was interrupted, so the store has objects of two histories")
	}
	return nil
}

// excuseAbsence reports whether a pointer may be missing without being lost. If so, it adds the reason to
// the report.
func (b *bucketChecker) excuseAbsence(pointer string) bool {
	if len(b.seen.checkpoints) > 1 {
		return false // Each publication writes one, so this is not the first.
	}

	isDue, err := archive.IsFirstPublicationDue(b.ctx, b.store)
	if err != nil {
		b.addUnreadable(pointer, err)
		return true
	}
	if isDue {
		b.addNotice(KindNote, pointer, "", "the first publication is in progress, and has yet to write this pointer")
	}
	return isDue
}

// reviseSwept returns the finding to report in place of f, and false if f is about an object that was swept
// during the check. It is safe for concurrent use.
func (b *bucketChecker) reviseSwept(f Finding) (_ Finding, isKept bool) {
	if f.Severity == Notice {
		return f, true
	}

	err := archive.CheckSwept(b.ctx, b.store, f.File)
	if errors.Is(err, objstore.ErrSwept) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.swept[f.File] = err
		return f, false
	}
	if err != nil && f.Severity == Damage {
		// The store has failed, so it is unknown whether the archive still needs the object.
		return unreadableObject(f.File, err), true
	}
	return f, true
}

// readNamedManifest reads the manifest that latest names. If that has been swept, it reads latest again.
func (b *bucketChecker) readNamedManifest() error {
	return archive.Follow(b.ctx, b.store, func() error {
		if b.swept[b.latest.Manifest] != nil {
			if err := b.checkPointers(); err != nil {
				return err
			}
		}
		if b.latest.Manifest == "" {
			return nil
		}
		b.state = b.readManifest(b.latest.Manifest)
		return b.swept[b.latest.Manifest]
	})
}

// readTile returns a tile's bytes, and the name of the object that they or the error come from.
func (b *bucketChecker) readTile(t merkle.Tile) (data []byte, name string, err error) {
	err = archive.FollowTile(b.ctx, b.store, t, func(object string) (err error) {
		name = object
		data, err = b.readObject(object, tileBytes)
		return err
	})
	if name != objstore.TileName(t) {
		data = data[:min(len(data), t.Width*merkle.HashSize)]
	}
	return data, name, err
}

// excuseLag reports whether a pointer may lag behind the object named written without being stale. If so,
// it adds the reason to the report.
func (b *bucketChecker) excuseLag(pointer, written string) bool {
	isDue, err := archive.IsPointerDue(b.ctx, b.store, pointer, written)
	if err != nil {
		b.addUnreadable(pointer, err)
		return true
	}
	if isDue {
		b.addNotice(KindNote, pointer, "", "a publication is in progress: %s is new, and this pointer has yet to move", written)
	}
	return isDue
}

// checkConcurrentPublication withdraws the findings about stale pointers if a publication during the check
// explains them. It also reports the swept objects whose replacements the check has not read.
func (b *bucketChecker) checkConcurrentPublication() error {
	b.reportSwept(objstore.SegmentPrefix, "%d segments were compacted and deleted during the check")
	b.reportSwept(archive.WindowPrefix, "%d parts of the idempotency window were replaced and deleted during the check")

	if b.latest.Version == 0 {
		return nil
	}
	var now archive.Latest
	err := b.retry.Do(b.ctx, func(ctx context.Context) (err error) {
		now, err = archive.ReadLatest(ctx, b.store)
		return err
	})
	if err != nil || now.Version <= b.latest.Version {
		return nil
	}

	r := b.report
	before := len(r.Findings)
	r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool { return f.Kind == KindStale })
	r.Damaged -= before - len(r.Findings)

	b.addNotice(KindNote, objstore.LatestName, "", "version %d was published during the check of version %d",
		now.Version, b.latest.Version)
	return nil
}

// reportSwept adds a notice if objects with a prefix were swept. problem formats their number.
func (b *bucketChecker) reportSwept(prefix, problem string) {
	n := 0
	for name := range b.swept {
		if strings.HasPrefix(name, prefix) {
			n++
		}
	}
	if n > 0 {
		b.addNotice(KindNotChecked, prefix, "check again", problem, n)
	}
}
