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

// A damaged object is replaced from a file of its segment with the same SHA-256, which is part of the replicated state.
// Nothing overwrites an object, so the damaged one is deleted, and the new one is put under the same name and read back. In
// between the object is missing. Readers report that as damage, and if this node ends there, the next leader that reads the
// object repairs it.
//
// The damage may happen on the way from the store, while the object is good. So three things are checked before it is
// deleted: this member's file has the recorded SHA-256; the store has taken the same bytes under another name and returned
// them (scrubtrial.go); and the object was read again with the same damage. Damage on the way would be another one each time.

var (
	errFileRequested = errors.New("its file is fetched from a member, and the object made anew from that")
	errFenced        = errors.New("the archive is not this cluster's")
)

// repairStep tries a repair again that had to wait, if one is due.
func (s *Scrubber) repairStep(now time.Time) bool {
	var due damagedObject
	s.mu.Lock()
	id := firstDue(s.damagedObjects, func(b *damagedObject) bool {
		return !b.fileRequested && !b.retryAt.IsZero() && !now.Before(b.retryAt)
	})
	if id != "" {
		b := s.damagedObjects[id]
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
	s.repairObject(s.ctx, due.recorded, &nodeapi.ScrubFinding{Segment: id, File: due.file}, due.damage, s.pace)
	return true
}

// endRetry ends a try that repairStep began, and wakes the callers that wait for it.
func (s *Scrubber) endRetry() {
	s.mu.Lock()
	s.retrying = ""
	s.mu.Unlock()
	s.wakeWaiters()
}

// repairObject repairs an object that was found damaged twice, and writes the outcome into f.
func (s *Scrubber) repairObject(ctx context.Context, r manifest.Recorded, f *nodeapi.ScrubFinding, damage *vfs.CorruptError,
	pace pacer) {
	id := objectID(r)
	if !s.repairMu.TryLock() {
		s.repairMu.Lock()
		// The last holder of repairMu may have repaired this very object.
		if damage, err := s.readObject(ctx, r.Object, pace); damage == nil && err == nil {
			s.MarkGood(id)
			s.recordRepair(whatObject, f, nodeapi.FromLocal)
			s.repairMu.Unlock()
			return
		}
	}
	defer s.repairMu.Unlock()
	s.updateDamaged(r, func(b *damagedObject) { b.file, b.damage, b.retryAt = f.File, damage, time.Time{} })
	err := s.replaceObject(ctx, r, damage, pace)
	if err == nil {
		s.MarkGood(id)
		s.recordRepair(whatObject, f, nodeapi.FromLocal)
		return
	}
	s.addReason(f, "not repaired: "+err.Error())
	switch _, again := objstore.Temporary(err); {
	case errors.Is(err, errFileRequested):
		s.updateDamaged(r, func(b *damagedObject) { b.fileRequested = true })
		s.host.Repair(id, "its object is damaged, and the file is fetched to make it anew")
		s.log.Warn("the object of an evicted segment is damaged", "segment", id, "repair", err)
	case errors.Is(err, objstore.ErrRefused): // the credentials lack a permission
		s.updateDamaged(r, func(b *damagedObject) { b.retryAt = s.host.Now().Add(trialValidity) })
		s.log.Error("the store refuses what it takes to repair a damaged object; it is tried again", "segment", id, "error", err,
			"retry_in", trialValidity)
	case again || errors.Is(err, errUnmounted) || ctx.Err() != nil:
		s.updateDamaged(r, func(b *damagedObject) { b.retryAt = s.host.Now().Add(scrubPause) })
		s.log.Warn("a damaged object cannot be repaired now; it is tried again", "segment", id, "error", err,
			"retry_in", scrubPause)
	default:
		s.updateDamaged(r, func(b *damagedObject) {
			if b.deleted {
				b.retryAt = s.host.Now().Add(scrubPause)
			}
		})
		s.log.Error("a damaged object cannot be repaired", "segment", id, "object", f.File, "error", err)
	}
}

// replaceObject replaces a damaged object from this member's file, unless the object is good by now.
func (s *Scrubber) replaceObject(ctx context.Context, r manifest.Recorded, known *vfs.CorruptError, pace pacer) error {
	if s.daemon.fenced.Load() {
		return errFenced
	}
	if err := s.checkMounted(ctx); err != nil {
		return err
	}
	file, g, cold, err := s.host.Ledger().OpenOriginal(r)
	if cold {
		return errFileRequested
	}
	if errors.Is(err, ledger.ErrNoSegment) {
		return fmt.Errorf("%w; another member may have the file that the object was made of: transfer leadership to it, and "+
			"scrub again", err)
	}
	if err != nil {
		return err
	}
	defer file.Close()
	if err := s.checkOriginal(ctx, file, r.Object, pace); err != nil {
		return err
	}
	_, err = s.store.Head(ctx, r.Object.Name)
	gone := errors.Is(err, objstore.ErrNotFound)
	if err != nil && !gone && !vfs.IsCorrupt(err) { // the damage may be in its metadata
		return err
	}
	if !gone && !s.hasTrialUpload(objectID(r)) {
		if err := s.trialUpload(ctx, file, r, pace); err != nil {
			return err
		}
	}
	damage, err := s.readObject(ctx, r.Object, pace)
	switch {
	case err != nil || damage == nil:
		return err
	case !s.isRecorded(r):
		return fmt.Errorf("%w any more: %s", ledger.ErrNoSegment, objectID(r))
	case s.daemon.fenced.Load():
		return errFenced
	case damage.Reason == objstore.ReasonMissing: // nothing to delete; another member may be putting it, too
		return s.reuploadObject(ctx, file, g, r)
	case known == nil || damage.Reason != known.Reason:
		s.updateDamaged(r, func(b *damagedObject) { b.damage = damage })
		return changingDamage(r.Object, known, damage)
	}
	// An eviction that began earlier may have removed the open file meanwhile. Then a crash would leave no copy here.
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
	if err := s.store.Delete(ctx, r.Object.Name); errors.Is(err, objstore.ErrLocked) {
		s.updateDamaged(r, func(b *damagedObject) { b.locked = true })
		return fmt.Errorf("%w, so the store keeps the damaged one until the retention ends: this member's file is good, and "+
			"must not go; %s", err, "scrub again then")
	} else if err != nil {
		return fmt.Errorf("delete the damaged object: %w", err)
	}
	s.updateDamaged(r, func(b *damagedObject) { b.deleted = true })
	return s.reuploadObject(ctx, file, g, r)
}

// reuploadObject puts a segment's object again, from a file with the recorded SHA-256.
func (s *Scrubber) reuploadObject(ctx context.Context, file io.ReaderAt, g manifest.Segment, r manifest.Recorded) error {
	sum := [sha256.Size]byte(r.Object.SHA256)
	s.setUploading(r.Object.Name)
	defer s.setUploading("")
	made, err := objstore.NewUploader(s.store, objstore.UploaderOptions{Retry: s.daemon.retry}).Remake(ctx,
		SegmentFile(&g, file, r.Object.Bytes, sum, r.Object.MetaOffset), r.Object.Name)
	if err != nil {
		return fmt.Errorf("put the object again: %w", err)
	}
	if made.SHA256 != sum {
		return fmt.Errorf("put the object again: %w: %s stands there", objstore.ErrChanged, made.Name)
	}
	return s.checkMounted(ctx)
}

// checkOriginal checks that a file has the SHA-256 that is recorded of the object.
func (s *Scrubber) checkOriginal(ctx context.Context, file io.ReaderAt, o manifest.Object, pace pacer) error {
	h := sha256.New()
	if err := s.hash(ctx, h, io.NewSectionReader(file, 0, int64(o.Bytes)), o.Bytes, whatFile, pace); err != nil {
		return fmt.Errorf("read this member's file: %w", err)
	}
	if sum := h.Sum(nil); !bytes.Equal(sum, o.SHA256[:]) {
		return fmt.Errorf("this member's file has SHA-256 %x, the object was made of one with %s: if the file is not damaged, "+
			"another member may have that one: transfer leadership to it, and scrub again", sum, o.SHA256)
	}
	return nil
}
