package tier

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A corrupt object is replaced from a file of its segment that has the recorded SHA-256. Objects
// are never overwritten, so the corrupt one is deleted, and the new one is uploaded under the same
// name and read back. In between, the object is missing and readers report it as corrupt. If this
// node stops at that point, the next leader to read the object repairs it.
//
// The corruption may have happened in transit while the object is intact. Three things are
// therefore checked before the object is deleted: the local file has the recorded SHA-256, the
// store has accepted and returned the same bytes under another name (scrubtrial.go), and a reread
// shows the same corruption. Corruption in transit would differ between reads.

var (
	errFileRequested = errors.New("rebuilding the object takes the segment file from a member")
	errFenced        = errors.New("this cluster does not own the archive")
)

// repairStep retries a deferred repair if one is due.
func (s *Scrubber) repairStep(now time.Time) bool {
	var due corruptObject
	s.mu.Lock()
	id := firstDue(s.corruptObjects, func(b *corruptObject) bool {
		return !b.fileRequested && !b.retryAt.IsZero() && !now.Before(b.retryAt)
	})
	if id != "" {
		b := s.corruptObjects[id]
		b.retryAt = now.Add(scrubPause)
		due, s.retrying = *b, id
	}
	s.mu.Unlock()
	if id == "" {
		return false
	}
	defer s.endRetry()
	if !s.isRecorded(due.recorded) {
		s.MarkGood(id)
		return true
	}
	if due.absorbed != "" {
		isAbsorbed, err := s.rebuildAbsorbed(s.ctx, id, due.corruption)
		if isAbsorbed {
			s.recordAbsorbed(due.recorded, due.corruption, err)
		}
		if isAbsorbed || err != nil {
			return true
		}
	}
	s.repairObject(s.ctx, due.recorded, &nodeapi.ScrubFinding{Segment: id, File: due.file}, due.corruption, s.throttleRead)
	return true
}

// endRetry finishes an attempt started by repairStep and wakes its waiters.
func (s *Scrubber) endRetry() {
	s.mu.Lock()
	s.retrying = ""
	s.mu.Unlock()
	s.wakeWaiters()
}

// repairObject repairs an object that was found corrupt twice, and records the outcome in f.
func (s *Scrubber) repairObject(ctx context.Context, r manifest.Recorded, f *nodeapi.ScrubFinding, corruption *vfs.CorruptError,
	pace pacer) {
	id := objectID(r)
	if !s.repairMu.TryLock() {
		s.repairMu.Lock()
		// The previous holder of repairMu may have repaired this object.
		if corruption, err := s.readObject(ctx, r.Object, pace); corruption == nil && err == nil {
			s.MarkGood(id)
			s.recordRepair(whatObject, f, nodeapi.FromLocal)
			s.repairMu.Unlock()
			return
		}
	}
	defer s.repairMu.Unlock()
	s.updateCorrupt(r, func(b *corruptObject) {
		b.file, b.corruption, b.absorbed, b.retryAt = f.File, corruption, "", time.Time{}
	})
	err := s.replaceObject(ctx, r, corruption, pace)
	if err == nil {
		s.MarkGood(id)
		s.recordRepair(whatObject, f, nodeapi.FromLocal)
		return
	}
	s.addReason(f, "not repaired: "+err.Error())
	switch _, again := objstore.Temporary(err); {
	case errors.Is(err, errFileRequested):
		s.updateCorrupt(r, func(b *corruptObject) { b.fileRequested = true })
		s.host.Repair(id, "its object is corrupt, and the file is being fetched to rebuild it")
		s.log.Warn("object of evicted segment is corrupt", "segment", id, "repair", err)
	case errors.Is(err, objstore.ErrAccessDenied): // the credentials lack a permission
		s.updateCorrupt(r, func(b *corruptObject) { b.retryAt = s.host.Now().Add(trialValidity) })
		s.log.Error("store denied access needed to repair corrupt object; will retry", "segment", id, "error", err,
			"retry_in", trialValidity)
	case again || errors.Is(err, objstore.ErrUnmounted) || ctx.Err() != nil:
		s.updateCorrupt(r, func(b *corruptObject) { b.retryAt = s.host.Now().Add(scrubPause) })
		s.log.Warn("failed to repair corrupt object; will retry", "segment", id, "error", err,
			"retry_in", scrubPause)
	default:
		s.updateCorrupt(r, func(b *corruptObject) {
			if b.deleted {
				b.retryAt = s.host.Now().Add(scrubPause)
			}
		})
		s.log.Error("cannot repair corrupt object", "segment", id, "object", f.File, "error", err)
	}
}

// replaceObject replaces a corrupt object from the local file, unless the object is now intact.
func (s *Scrubber) replaceObject(ctx context.Context, r manifest.Recorded, known *vfs.CorruptError, pace pacer) error {
	if s.daemon.fenced.Load() {
		// The archive is a backup or belongs to another cluster, so this node must not modify it.
		return errFenced
	}
	// Under an unmounted mount point every object looks missing, and a replacement would be hidden
	// once the volume is mounted again.
	if err := s.checkMounted(ctx); err != nil {
		return err
	}

	// Find a local file with the recorded SHA-256. No other content may get the name of the object.
	file, g, cold, err := s.host.Ledger().OpenOriginal(r)
	// An evicted segment has no local file. If only the object's derived data is corrupt, Fetch
	// rebuilds that data from the entries, and so yields an intact file. Otherwise the file must
	// come from another member (errFileRequested).
	if cold && known != nil && known.Reason != objstore.ReasonMissing && s.host.Ledger().Fetch(ctx, objectID(r)) == nil {
		file, g, cold, err = s.host.Ledger().OpenOriginal(r)
	}
	if cold {
		return errFileRequested
	}
	if errors.Is(err, ledger.ErrNoSegment) {
		return fmt.Errorf("%w; another member may have the object's original file: transfer leadership to that member, and "+
			"scrub again", err)
	}
	if err != nil {
		return err
	}
	defer file.Close()
	if err := s.checkOriginal(ctx, file, r.Object, pace); err != nil {
		return err
	}

	// Before deleting anything, test under a scratch name that the store accepts the replacement
	// and returns it intact. An object that is already gone needs no such test.
	_, err = s.store.Head(ctx, r.Object.Name)
	gone := errors.Is(err, objstore.ErrNotFound)
	if err != nil && !gone && !vfs.IsCorrupt(err) { // the corruption may be in its metadata
		return err
	}
	if !gone && !s.hasTrialUpload(objectID(r)) {
		if err := s.trialUpload(ctx, file, r, pace); err != nil {
			return err
		}
	}

	// Read the object again. The steps above take long, so the segment may also have been
	// compacted, or this node fenced.
	corruption, err := s.readObject(ctx, r.Object, pace)
	switch {
	case err != nil || corruption == nil:
		return err
	case !s.isRecorded(r):
		return fmt.Errorf("%w any more: %s", ledger.ErrNoSegment, objectID(r))
	case s.daemon.fenced.Load():
		return errFenced
	case corruption.Reason == objstore.ReasonMissing:
		// There is nothing to delete, and a deletion could remove the copy that another member is
		// uploading.
		return s.reuploadObject(ctx, file, g, r)
	case known == nil || corruption.Reason != known.Reason:
		// The object is deleted only after two reads have shown the same corruption. If this is the
		// first, or if the two differ, the bytes may have been corrupted in transit, and the object
		// may be intact.
		s.updateCorrupt(r, func(b *corruptObject) { b.corruption = corruption })
		return varyingCorruptionError(r.Object, known, corruption)
	}

	// An earlier eviction may have unlinked the open file, in which case a crash would leave no
	// local copy.
	listed, _, cold, err := s.host.Ledger().OpenOriginal(r)
	if cold {
		return errFileRequested
	}
	if err != nil {
		return err
	}
	if err := listed.Close(); err != nil {
		return err
	}

	// An upload does not overwrite an existing object, so the corrupt one must be deleted first.
	// The object is missing from here until the upload ends.
	if err := s.store.Delete(ctx, r.Object.Name); errors.Is(err, objstore.ErrLocked) {
		s.updateCorrupt(r, func(b *corruptObject) { b.locked = true })
		return fmt.Errorf("%w, so the corrupt object stays until its retention ends: this member's file is intact and must be kept; %s", err, "scrub again then")
	} else if err != nil {
		return fmt.Errorf("delete the corrupt object: %w", err)
	}
	s.updateCorrupt(r, func(b *corruptObject) { b.deleted = true })
	return s.reuploadObject(ctx, file, g, r)
}

// reuploadObject uploads a segment's object again from a file with the recorded SHA-256.
func (s *Scrubber) reuploadObject(ctx context.Context, file io.ReaderAt, g manifest.Segment, r manifest.Recorded) error {
	sum := [sha256.Size]byte(r.Object.SHA256)
	s.setUploading(r.Object.Name)
	defer s.setUploading("")
	made, err := objstore.NewUploader(s.store, objstore.UploaderOptions{Retry: s.daemon.retry}).Remake(ctx,
		SegmentFile(&g, file, r.Object.Bytes, sum, r.Object.MetaOffset), r.Object.Name)
	if err != nil {
		return fmt.Errorf("re-upload the object: %w", err)
	}
	if made.SHA256 != sum {
		return fmt.Errorf("re-upload the object: %w: a different %s exists", objstore.ErrChanged, made.Name)
	}
	return s.checkMounted(ctx)
}

// checkOriginal checks that a file has the object's recorded SHA-256.
func (s *Scrubber) checkOriginal(ctx context.Context, file io.ReaderAt, o manifest.Object, pace pacer) error {
	h := sha256.New()
	if err := s.hashPaced(ctx, h, io.NewSectionReader(file, 0, int64(o.Bytes)), o.Bytes, whatFile, pace); err != nil {
		return fmt.Errorf("read this member's file: %w", err)
	}
	if sum := h.Sum(nil); !bytes.Equal(sum, o.SHA256[:]) {
		return fmt.Errorf("this member's file has SHA-256 %x, but the object's original file had %s: if the "+
			"file is not corrupt, another member may have the original: transfer leadership to that member, "+
			"and scrub again", sum, o.SHA256)
	}
	return nil
}
