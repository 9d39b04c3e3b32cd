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

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// objectChunkBytes is the size of one request. At the scrubber's rate, reading a whole object
	// in one request would take so long that some stores would abort it.
	objectChunkBytes = 8 << 20
	scrubBufferBytes = 64 << 10
	// scrubPause is the delay after a store failure.
	scrubPause = time.Minute
)

// objectID returns the ID of a recorded segment.
func objectID(r manifest.Recorded) string { return tlog.SegmentID(r.FirstSeq, r.LastSeq) }

// objectStep scrubs the next object when its turn comes. It does nothing on a node that does not
// scrub objects.
func (s *Scrubber) objectStep(now time.Time) bool {
	if s.store == nil || s.objects.interval < 0 || !s.ReadsObjects() {
		return false
	}
	objects := s.host.Ledger().Objects()
	firsts, total := make([]uint64, len(objects)), uint64(0)
	for i := range objects {
		firsts[i] = objects[i].FirstSeq
		total += objects[i].Object.Bytes
	}
	s.mu.Lock()
	first := !s.objects.started
	i, ok := s.objects.nextDue(now, s.seed, firsts)
	if ok {
		s.objects.advancePast(now, firsts[i], objects[i].Object.Bytes, total)
	}
	if ok && first {
		// Delay the first object. Otherwise nodes that often restart or lose leadership would read
		// more than others.
		s.objects.nextSeq, ok = firsts[i], false
	}
	s.mu.Unlock()
	if !ok {
		return false
	}
	if i == 0 {
		s.schedulePublished(now) // once in each pass
	}
	s.scrubObject(objects[i])
	s.scrubDigestList(s.ctx, objects[i], s.throttleRead)
	return true
}

// scrubObject verifies an object, and schedules a retry if it cannot be read.
func (s *Scrubber) scrubObject(r manifest.Recorded) {
	f, err := s.checkObject(s.ctx, r, s.throttleRead)
	if f != nil {
		s.unwatchFinding(whatObject, f)
	}
	switch {
	case s.ctx.Err() != nil:
	case err == nil:
		s.clearUnreadable(objectID(r))
	case errors.Is(err, objstore.ErrMismatch): // corrupted in transit; the next pass rereads it
		s.clearUnreadable(objectID(r))
		s.log.Warn("object could not be read reliably", "object", r.Object.Name, "error", err)
	default:
		s.recordUnreadable(r, err)
	}
}

// checkObject reads a whole object and compares it with its record. If they differ, it repairs the
// object and returns a finding, which the caller must unwatch. An error means that the object's
// state is unknown.
func (s *Scrubber) checkObject(ctx context.Context, r manifest.Recorded, pace pacer) (*nodeapi.ScrubFinding, error) {
	corruption, err := s.confirmCorruption(ctx, r.Object, pace)
	if ctx.Err() == nil {
		s.recordObjectRead(r, err)
	}
	if err != nil {
		return nil, err
	}
	s.metrics.copies.WithLabelValues(whatObject).Inc()
	if corruption == nil {
		s.MarkGood(objectID(r))
		return nil, nil
	}
	if !s.isRecorded(r) {
		return nil, nil // the segment was compacted, so the object may be deleted at any time
	}
	isAbsorbed, err := s.rebuildAbsorbed(ctx, objectID(r), corruption)
	if isAbsorbed {
		return s.recordAbsorbed(r, corruption, err), nil
	}
	if err != nil {
		return nil, err
	}

	f := &nodeapi.ScrubFinding{Segment: objectID(r), File: corruption.File}
	s.watchFinding(whatObject, f)
	s.describeCorruption(f, corruption)
	s.reportCorruption(whatObject, f, corruption)
	markers := s.findMarkers(ctx, r.Object, corruption)
	s.repairObject(ctx, r, f, corruption, pace)
	if s.noteMarkers(objectID(r), markers) {
		s.addReason(f, describeMarkers(markers))
	}
	return f, nil
}

// isRecorded reports whether r is still the recorded object of its segment.
func (s *Scrubber) isRecorded(r manifest.Recorded) bool {
	return slices.Contains(s.host.Ledger().Objects(), r)
}

// confirmCorruption reads a whole object. If the data is corrupt, it reads the object again to
// distinguish corruption at rest from corruption in transit. corruption is nil if the object is
// intact. An error means that the object's state is unknown.
func (s *Scrubber) confirmCorruption(ctx context.Context, o manifest.Object, pace pacer) (corruption *vfs.CorruptError, err error) {
	first, err := s.readObject(ctx, o, pace)
	if first == nil || err != nil {
		return nil, err
	}
	if err := s.checkMounted(ctx); err != nil {
		return nil, err
	}
	corruption, err = s.readObject(ctx, o, pace)
	if corruption != nil && corruption.Reason != first.Reason {
		return nil, varyingCorruptionError(o, first, corruption)
	}
	return corruption, err
}

// readObject compares an object with its record. corruption is nil if the object is intact. An
// error means that the object could not be read.
func (s *Scrubber) readObject(ctx context.Context, o manifest.Object, pace pacer) (corruption *vfs.CorruptError, err error) {
	h, etag := sha256.New(), ""
	for off := uint64(0); off < o.Bytes; off += objectChunkBytes {
		tag, err := s.readChunk(ctx, h, o, off, pace)
		if errors.As(err, &corruption) {
			return corruption, nil
		}
		if err != nil {
			return nil, err
		}
		if etag != "" && tag != etag {
			return nil, fmt.Errorf("%w while it was read: %s", objstore.ErrChanged, o.Name)
		}
		etag = tag
	}
	if sum := h.Sum(nil); !bytes.Equal(sum, o.SHA256[:]) {
		return &vfs.CorruptError{File: s.store.Name() + "/" + o.Name, Reason: fmt.Sprintf("its %d bytes have SHA-256 %x, expected %s",
			o.Bytes, sum, o.SHA256)}, nil
	}
	return nil, nil
}

// readChunk hashes the chunk of an object at off and returns the object's ETag. It returns a
// *vfs.CorruptError if the response does not match the record. A store failure is returned as an
// ordinary error.
func (s *Scrubber) readChunk(ctx context.Context, h io.Writer, o manifest.Object, off uint64, pace pacer) (etag string, err error) {
	sealed, n := sealedObject(o), min(objectChunkBytes, o.Bytes-off)
	body, err := objstore.GetSealed(ctx, s.store, &sealed, int64(off), int64(n))
	if err != nil {
		return "", err
	}
	defer body.Close()
	return body.Object.ETag, s.hashPaced(ctx, h, body, n, whatObject, pace)
}

// hashPaced copies n bytes from r to h at the pacer's rate.
func (s *Scrubber) hashPaced(ctx context.Context, h io.Writer, r io.Reader, n uint64, what string, pace pacer) error {
	buf := make([]byte, min(n, scrubBufferBytes))
	for n > 0 {
		chunk := buf[:min(n, scrubBufferBytes)]
		if _, err := io.ReadFull(r, chunk); err != nil {
			return err
		}
		if _, err := h.Write(chunk); err != nil {
			return err
		}
		n -= uint64(len(chunk))
		s.metrics.bytes.WithLabelValues(what).Add(float64(len(chunk)))
		if err := pace(ctx, len(chunk)); err != nil {
			return err
		}
	}
	return nil
}
