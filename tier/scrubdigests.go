package tier

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/keyindex"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// The leader's scrubber checks a segment's digest list after the segment's object. A member whose
// download of a list was rejected checks that list immediately, because it has just scanned the
// segment and so has the replacement.
//
// A list is derived data, so a corrupt one delays no eviction and is no health problem. Its repair
// needs no trial upload either, because a failed upload loses nothing. A missing list is left to
// digestLists.reconcile.

// A listSuspect schedules the check of one digest list.
type listSuspect struct {
	backoff
	wasRejected bool // the ledger has downloaded the list and could not use it
}

// ReportCorruptDigestList reports that the ledger has rejected the store's digest list of a segment.
// If c belongs to a node, the node's scrubber replaces the list. It is safe for concurrent use.
func (c *Cold) ReportCorruptDigestList(segment tlog.Descriptor) {
	s := c.scrubber
	if s == nil {
		return
	}
	now := s.host.Now()
	s.mu.Lock()
	suspect, isKnown := s.suspectLists[segment.ID()]
	if !isKnown {
		suspect.until = now
	}
	suspect.wasRejected = true
	s.suspectLists[segment.ID()] = suspect
	s.mu.Unlock()
	notify(s.wake)
}

// suspectListStep checks a suspect digest list if one is due.
func (s *Scrubber) suspectListStep(now time.Time) bool {
	s.mu.Lock()
	id := firstDue(s.suspectLists, func(b listSuspect) bool { return !now.Before(b.until) })
	s.mu.Unlock()
	if id == "" {
		return false
	}
	objects := s.host.Ledger().Objects()
	i := slices.IndexFunc(objects, func(r manifest.Recorded) bool { return objectID(r) == id })
	if i < 0 {
		s.finishListCheck(id, nil) // the segment was compacted
		return true
	}
	s.scrubDigestList(s.ctx, objects[i], s.throttleRead)
	return true
}

// scrubDigestList verifies a segment's list, replaces it if it is corrupt, and schedules a retry
// after a failure. It returns a finding if the list was corrupt.
func (s *Scrubber) scrubDigestList(ctx context.Context, r manifest.Recorded, pace pacer) *nodeapi.ScrubFinding {
	if !s.daemon.digests.needsList(r) || s.daemon.fenced.Load() {
		s.finishListCheck(objectID(r), nil)
		return nil
	}
	f, err := s.checkDigestList(ctx, r, pace)
	if ctx.Err() == nil {
		s.finishListCheck(objectID(r), err)
	}
	if f != nil && err != nil {
		s.addReason(f, "not repaired: "+err.Error())
	}
	return f
}

// finishListCheck schedules another check of a list if err is not nil, and otherwise clears the suspicion.
func (s *Scrubber) finishListCheck(id string, err error) {
	now := s.host.Now()
	s.jobs.RecordItem(listScrubJob, id, now, err)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		delete(s.suspectLists, id)
		return
	}
	// Each attempt may scan an evicted segment, so the pause doubles up to hours.
	suspect := s.suspectLists[id]
	pause := min(scrubPause<<min(suspect.failures, 10), recheckInterval)
	suspect.backoff = backoff{failures: suspect.failures + 1, until: now.Add(pause)}
	s.suspectLists[id] = suspect
	s.log.Warn("cannot check or replace a digest list; will retry", "segment", id, "error", err, "retry_in", pause)
}

// checkDigestList verifies a list and replaces a corrupt one. If it returns an error without a
// finding, the list's state is unknown.
func (s *Scrubber) checkDigestList(ctx context.Context, r manifest.Recorded, pace pacer) (*nodeapi.ScrubFinding, error) {
	stored, err := s.confirmDigestList(ctx, r, pace)
	if errors.Is(err, objstore.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	s.metrics.copies.WithLabelValues(whatDigests).Inc()
	if stored.problem == "" && s.wasListRejected(objectID(r)) {
		// A list with a valid hash can still have other keys than the segment.
		stored.problem, err = s.compareWithOwnList(ctx, r, stored)
		if err != nil {
			return nil, err
		}
	}
	if stored.problem == "" || !s.isRecorded(r) {
		return nil, nil
	}

	corruption := &vfs.CorruptError{File: s.store.Name() + "/" + stored.name, Reason: stored.problem}
	f := &nodeapi.ScrubFinding{Segment: objectID(r), File: corruption.File, Reason: corruption.Reason}
	s.reportCorruption(whatDigests, f, corruption)
	if err := s.replaceDigestList(ctx, r, stored); err != nil {
		return f, err
	}
	s.recordRepair(whatDigests, f, nodeapi.FromLocal)
	return f, nil
}

func (s *Scrubber) wasListRejected(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.suspectLists[id].wasRejected
}

// A storedList is the result of reading a digest list from the store.
type storedList struct {
	name    string
	etag    string            // empty if the object's attributes are corrupt
	sum     [sha256.Size]byte // of the bytes that were read
	problem string            // why the list is corrupt; empty if it is intact
}

// confirmDigestList reads a list. It reads a corrupt one again, and returns an error if the two
// reads differ, as they do after corruption in transit.
func (s *Scrubber) confirmDigestList(ctx context.Context, r manifest.Recorded, pace pacer) (storedList, error) {
	first, err := s.readDigestList(ctx, r, pace)
	if err != nil || first.problem == "" {
		return first, err
	}
	second, err := s.readDigestList(ctx, r, pace)
	if err == nil && second.problem != "" && second != first {
		return second, fmt.Errorf("two reads of %s returned different bytes", first.name)
	}
	return second, err
}

// readDigestList verifies a list against its own hash and against the SHA-256 that it was uploaded with.
func (s *Scrubber) readDigestList(ctx context.Context, r manifest.Recorded, pace pacer) (storedList, error) {
	list := storedList{name: objstore.DigestListName(r.FirstSeq, r.LastSeq, r.Root)}
	o, err := s.store.Head(ctx, list.name)
	if vfs.IsCorrupt(err) {
		_, list.problem = corruptionDetails(err)
		return list, nil
	}
	if err != nil {
		return list, err
	}
	list.etag = o.ETag

	body := &listReader{ctx: ctx, s: s, name: list.name, object: o, pace: pace}
	h := sha256.New()
	err = keyindex.CheckList(io.TeeReader(body, h), o.Size, descriptorOfRecorded(r))
	h.Sum(list.sum[:0])
	switch {
	case errors.Is(err, keyindex.ErrCorrupt):
		list.problem = fmt.Sprintf("its %d bytes are not the segment's digest list", o.Size)
	case err != nil:
		return list, err
	case o.SHA256 != nil && !bytes.Equal(o.SHA256, list.sum[:]):
		list.problem = fmt.Sprintf("the digest list has SHA-256 %x, but was uploaded with %x", list.sum, o.SHA256)
	}
	return list, nil
}

// A listReader reads one version of a digest list at the pacer's rate, in requests of objectChunkBytes.
type listReader struct {
	ctx    context.Context
	s      *Scrubber
	name   string
	object objstore.Object
	pace   pacer
	off    int64        // of the next request
	chunk  bytes.Buffer // the unread part of the last response
}

func (l *listReader) Read(p []byte) (int, error) {
	if l.chunk.Len() == 0 && l.off < l.object.Size {
		if err := l.fetchChunk(); err != nil {
			return 0, err
		}
	}
	return l.chunk.Read(p)
}

func (l *listReader) fetchChunk() error {
	n := min(objectChunkBytes, l.object.Size-l.off)
	body, err := l.s.store.Get(l.ctx, l.name, l.off, n)
	if err != nil {
		return err
	}
	defer body.Close()
	if body.Object.ETag != l.object.ETag {
		return fmt.Errorf("%w while it was read: %s", objstore.ErrChanged, l.name)
	}
	l.off += n
	return l.s.hashPaced(l.ctx, &l.chunk, body, uint64(n), whatDigests, l.pace)
}

// compareWithOwnList returns a problem if a stored list differs from this member's. All members
// derive the same bytes from a segment.
func (s *Scrubber) compareWithOwnList(ctx context.Context, r manifest.Recorded, stored storedList) (problem string, err error) {
	own, file, err := s.daemon.digests.openList(ctx, r)
	if err != nil {
		return "", err
	}
	defer file.Close()
	if own.SHA256 != stored.sum {
		return "the digest list has other keys than the segment", nil
	}
	return "", nil
}

// replaceDigestList uploads this member's list in place of a corrupt one. s.store rejects the change
// unless this cluster owns the store.
func (s *Scrubber) replaceDigestList(ctx context.Context, r manifest.Recorded, corrupt storedList) error {
	body, file, err := s.daemon.digests.openList(ctx, r)
	if err != nil {
		return fmt.Errorf("build the digest list: %w", err)
	}
	defer file.Close()
	if err := s.checkMounted(ctx); err != nil {
		return err
	}
	if s.daemon.fenced.Load() { // the scan may have taken minutes
		return errFenced
	}
	if corrupt.etag == "" {
		// Without an ETag, the store cannot replace the object in one step.
		if err := s.store.Delete(ctx, corrupt.name); err != nil {
			return fmt.Errorf("delete the corrupt digest list: %w", err)
		}
	}
	if _, err := s.store.Put(ctx, corrupt.name, body, objstore.PutOptions{Instead: corrupt.etag}); err != nil {
		return fmt.Errorf("upload the digest list: %w", err)
	}
	return nil
}
