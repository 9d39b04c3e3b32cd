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
	// objectPieceBytes is the size of one request. At the scrubber's rate a request for a whole object would take so long that
	// some stores cut it off.
	objectPieceBytes = 8 << 20
	scrubPieceBytes  = 64 << 10
	// scrubPause is the pause after the store has failed.
	scrubPause = time.Minute
)

// objectID is the id of a recorded segment.
func objectID(r manifest.Recorded) string { return tlog.SegmentID(r.FirstSeq, r.LastSeq) }

// objectStep reads the next object, if it is due and this node reads objects.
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
	i, ok := s.objects.next(now, s.seed, firsts)
	if ok {
		s.objects.advance(now, firsts[i], objects[i].Object.Bytes, total)
	}
	if ok && first {
		// The first object is not read at once, or nodes that restart, or lose the leadership, often would read more than others.
		s.objects.nextSeq, ok = firsts[i], false
	}
	s.mu.Unlock()
	if !ok {
		return false
	}
	s.scrubObject(objects[i])
	return true
}

// scrubObject reads an object and, when it cannot be read, has it tried again later.
func (s *Scrubber) scrubObject(r manifest.Recorded) {
	f, err := s.checkObject(s.ctx, r, s.pace)
	if f != nil {
		s.unwatch(whatObject, f)
	}
	switch {
	case s.ctx.Err() != nil:
	case err == nil:
		s.clearUnreadable(objectID(r))
	case errors.Is(err, objstore.ErrMismatch): // damaged on the way: the object is read again in the next pass
		s.clearUnreadable(objectID(r))
		s.log.Warn("an object cannot be read for sure", "object", r.Object.Name, "error", err)
	default:
		s.recordUnreadable(r, err)
	}
}

// checkObject reads an object whole, and repairs it when it is not what the log has recorded. The finding is watched until
// the caller calls unwatch. An error means that the object may be good or damaged.
func (s *Scrubber) checkObject(ctx context.Context, r manifest.Recorded, pace pacer) (*nodeapi.ScrubFinding, error) {
	damage, err := s.confirmDamage(ctx, r.Object, pace)
	if err != nil {
		return nil, err
	}
	s.metrics.copies.WithLabelValues(whatObject).Inc()
	if damage == nil {
		s.MarkGood(objectID(r))
		return nil, nil
	}
	if !s.isRecorded(r) {
		return nil, nil // the segment was merged, so the object may be deleted at any time
	}
	f := &nodeapi.ScrubFinding{Segment: objectID(r), File: damage.File}
	s.watch(whatObject, f)
	s.describeDamage(f, damage)
	s.reportDamage(whatObject, f, damage)
	s.repairObject(ctx, r, f, damage, pace)
	return f, nil
}

// isRecorded says whether this is still the recorded object of its segment.
func (s *Scrubber) isRecorded(r manifest.Recorded) bool {
	return slices.Contains(s.host.Ledger().Objects(), r)
}

// confirmDamage reads an object whole, and a damaged one twice: that tells damage in the store from damage on the way. damage
// is nil for a good object. An error means that the object may be good or damaged.
func (s *Scrubber) confirmDamage(ctx context.Context, o manifest.Object, pace pacer) (damage *vfs.CorruptError, err error) {
	first, err := s.readObject(ctx, o, pace)
	if first == nil || err != nil {
		return nil, err
	}
	if err := s.checkMounted(ctx); err != nil {
		return nil, err
	}
	damage, err = s.readObject(ctx, o, pace)
	if damage != nil && damage.Reason != first.Reason {
		return nil, changingDamage(o, first, damage)
	}
	return damage, err
}

// readObject reads an object and compares it with what is recorded. damage is nil for a good object; an error means that it
// was not read.
func (s *Scrubber) readObject(ctx context.Context, o manifest.Object, pace pacer) (damage *vfs.CorruptError, err error) {
	h, etag := sha256.New(), ""
	for off := uint64(0); off < o.Bytes; off += objectPieceBytes {
		tag, err := s.readPiece(ctx, h, o, off, pace)
		if errors.As(err, &damage) {
			return damage, nil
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
		return &vfs.CorruptError{File: s.store.Name() + "/" + o.Name, Reason: fmt.Sprintf("its %d bytes have SHA-256 %x, %s is recorded",
			o.Bytes, sum, o.SHA256)}, nil
	}
	return nil, nil
}

// readPiece hashes the piece of an object that begins at off, and returns the object's ETag. An answer that cannot be of the
// recorded object is a *vfs.CorruptError; a failure of the store is not.
func (s *Scrubber) readPiece(ctx context.Context, h io.Writer, o manifest.Object, off uint64, pace pacer) (etag string, err error) {
	sealed, n := sealedObject(o), min(objectPieceBytes, o.Bytes-off)
	body, err := objstore.GetSealed(ctx, s.store, &sealed, int64(off), int64(n))
	if err != nil {
		return "", err
	}
	defer body.Close()
	return body.Object.ETag, s.hash(ctx, h, body, n, whatObject, pace)
}

// hash writes n bytes of a copy to h.
func (s *Scrubber) hash(ctx context.Context, h io.Writer, r io.Reader, n uint64, what string, pace pacer) error {
	buf := make([]byte, min(n, scrubPieceBytes))
	for n > 0 {
		piece := buf[:min(n, scrubPieceBytes)]
		if _, err := io.ReadFull(r, piece); err != nil {
			return err
		}
		if _, err := h.Write(piece); err != nil {
			return err
		}
		n -= uint64(len(piece))
		s.metrics.bytes.WithLabelValues(what).Add(float64(len(piece)))
		if err := pace(ctx, len(piece)); err != nil {
			return err
		}
	}
	return nil
}
