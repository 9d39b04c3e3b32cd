package tier

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/vfs"
)

// fileStep scrubs this member's next file if it is due.
func (s *Scrubber) fileStep(now time.Time) bool {
	s.forgetCompactedObjects()
	copies := s.host.Ledger().Copies()
	firsts, total := make([]uint64, len(copies)), uint64(0)
	for i := range copies {
		firsts[i] = copies[i].FirstSeq
		total += copies[i].Bytes
	}
	s.mu.Lock()
	i, ok := s.files.nextDue(now, s.seed, firsts)
	if ok {
		s.files.advancePast(now, firsts[i], copies[i].Bytes, total)
	}
	s.mu.Unlock()
	if !ok {
		return false
	}
	if f, _ := s.checkFile(s.ctx, copies[i], s.throttleRead); f != nil { // its repair has started
		s.unwatchFinding(kindOf(copies[i]), f)
	}
	return true
}

// kindOf returns a copy's kind as used in metrics and logs.
func kindOf(c ledger.Copy) string {
	if c.Meta {
		return whatMeta
	}
	return whatFile
}

// checkFile verifies one local file. If the file is corrupt, checkFile starts its repair and
// returns a finding, which the caller must unwatch. An error means that the file was not read
// completely.
func (s *Scrubber) checkFile(ctx context.Context, c ledger.Copy, pace pacer) (*nodeapi.ScrubFinding, error) {
	what, f := kindOf(c), &nodeapi.ScrubFinding{Segment: c.ID, File: c.File}
	s.watchFinding(what, f) // before reading, since a repair may finish immediately
	err := s.host.Ledger().VerifyCopy(ctx, c, func(ctx context.Context, n int) error {
		s.metrics.bytes.WithLabelValues(what).Add(float64(n))
		return pace(ctx, n)
	})
	if ended := ctx.Err(); ended != nil || err == nil || errors.Is(err, ledger.ErrNoSegment) || errors.Is(err, ledger.ErrClosed) {
		s.unwatchFinding(what, f)
		if ended == nil && err == nil {
			s.jobs.RecordFinal(fileScrubJob, c.ID, nil)
			s.metrics.copies.WithLabelValues(what).Inc()
		}
		if ended == nil && errors.Is(err, ledger.ErrNoSegment) {
			err = nil // the segment was compacted during the read
		}
		return nil, errors.Join(ended, err)
	}
	s.metrics.copies.WithLabelValues(what).Inc()
	s.describeCorruption(f, err)
	s.reportCorruption(what, f, err)
	if errors.Is(err, ledger.ErrRebuilt) {
		s.recordRepair(what, f, nodeapi.FromLocal)
	}
	if c.Meta && vfs.IsCorrupt(err) {
		s.renewMeta(ctx, f)
	} else if !vfs.IsCorrupt(err) && !errors.Is(err, ledger.ErrRebuilt) {
		s.jobs.RecordItem(fileScrubJob, c.ID, s.host.Now(), err)
	}
	return f, nil
}

// renewMeta refetches a corrupt meta tail from its object.
func (s *Scrubber) renewMeta(ctx context.Context, f *nodeapi.ScrubFinding) {
	err := s.host.Ledger().RenewMeta(ctx, f.Segment)
	s.jobs.RecordItem(fileScrubJob, f.Segment, s.host.Now(), err)
	switch {
	case err == nil || errors.Is(err, ledger.ErrNoSegment):
		s.recordRepair(whatMeta, f, nodeapi.FromStore)
	default:
		s.addReason(f, "not repaired: "+err.Error())
		s.log.Error("failed to refetch meta tail; will retry on next read", "segment", f.Segment,
			"error", err)
	}
}

// FileRepaired reports that the repair of a segment's file has finished. from is the source of the
// new file, or "" if a reread found the file intact. The fetcher in package catchup calls it.
func (s *Scrubber) FileRepaired(id, from string) {
	switch f := (&nodeapi.ScrubFinding{Segment: id}); {
	case s.fileFetched(id):
		s.markRepaired(whatFile, f, cmp.Or(from, nodeapi.FromLocal))
	case from == "":
		s.log.Info("segment file was intact on reread", "segment", id)
		s.markRepaired(whatFile, f, nodeapi.FromLocal)
	default:
		s.recordRepair(whatFile, f, from)
	}
}
