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

// fileStep reads the next file of this member, if it is due.
func (s *Scrubber) fileStep(now time.Time) bool {
	s.forgetMergedObjects()
	copies := s.host.Ledger().Copies()
	firsts, total := make([]uint64, len(copies)), uint64(0)
	for i := range copies {
		firsts[i] = copies[i].FirstSeq
		total += copies[i].Bytes
	}
	s.mu.Lock()
	i, ok := s.files.next(now, s.seed, firsts)
	if ok {
		s.files.advance(now, firsts[i], copies[i].Bytes, total)
	}
	s.mu.Unlock()
	if !ok {
		return false
	}
	if f, _ := s.checkFile(s.ctx, copies[i], s.pace); f != nil { // its repair is under way
		s.unwatch(kindOf(copies[i]), f)
	}
	return true
}

// kindOf is the kind of a copy, as metrics and logs name it.
func kindOf(c ledger.Copy) string {
	if c.Meta {
		return whatMeta
	}
	return whatFile
}

// checkFile reads one file of this member. If it is damaged, its repair has begun, or is over, when checkFile returns. The
// finding is watched until the caller calls unwatch. An error means that the file was not read to its end.
func (s *Scrubber) checkFile(ctx context.Context, c ledger.Copy, pace pacer) (*nodeapi.ScrubFinding, error) {
	what, f := kindOf(c), &nodeapi.ScrubFinding{Segment: c.ID, File: c.File}
	s.watch(what, f) // before the file is read, since its repair may end at once
	err := s.host.Ledger().VerifyCopy(ctx, c, func(ctx context.Context, n int) error {
		s.metrics.bytes.WithLabelValues(what).Add(float64(n))
		return pace(ctx, n)
	})
	if ended := ctx.Err(); ended != nil || err == nil || errors.Is(err, ledger.ErrNoSegment) || errors.Is(err, ledger.ErrClosed) {
		s.unwatch(what, f)
		if ended == nil && err == nil {
			s.metrics.copies.WithLabelValues(what).Inc()
		}
		if ended == nil && errors.Is(err, ledger.ErrNoSegment) {
			err = nil // the segment was merged while its file was read
		}
		return nil, errors.Join(ended, err)
	}
	s.metrics.copies.WithLabelValues(what).Inc()
	s.describeDamage(f, err)
	s.reportDamage(what, f, err)
	if c.Meta && vfs.IsCorrupt(err) {
		s.renewMeta(ctx, f)
	}
	return f, nil
}

// renewMeta fetches a damaged meta tail from its object.
func (s *Scrubber) renewMeta(ctx context.Context, f *nodeapi.ScrubFinding) {
	switch err := s.host.Ledger().RenewMeta(ctx, f.Segment); {
	case err == nil || errors.Is(err, ledger.ErrNoSegment):
		s.recordRepair(whatMeta, f, nodeapi.FromStore)
	default:
		s.addReason(f, "not repaired: "+err.Error())
		s.log.Error("a meta tail cannot be fetched anew; it is tried again when it is read next", "segment", f.Segment,
			"error", err)
	}
}

// FileRepaired reports that the repair of a segment's file is over. from is where the new file came from; empty when the file
// was read again and is whole. The fetcher of package catchup calls it.
func (s *Scrubber) FileRepaired(id, from string) {
	switch f := (&nodeapi.ScrubFinding{Segment: id}); {
	case s.fileFetched(id):
		s.markRepaired(whatFile, f, cmp.Or(from, nodeapi.FromLocal))
	case from == "":
		s.log.Info("a segment's file proved whole when it was read again", "segment", id)
		s.markRepaired(whatFile, f, nodeapi.FromLocal)
	default:
		s.recordRepair(whatFile, f, from)
	}
}
