package catchup

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/vfs"
)

// segmentCopy is a segment that is being fetched piece by piece. One source at a time gives it, and another one can go on from
// there.
type segmentCopy struct {
	part          ledger.SegmentPart
	from          *source
	next          uint64            // offset of the first byte that was not asked for
	outOfOrder    map[uint64][]byte // pieces that arrived before an earlier one, by offset; farWindow at most
	sentBy        []uint64          // members that gave parts of it
	excluded      []uint64          // members that do not have it, or gave damaged parts
	refusals      int               // how many of these do not have it
	damagedCopies int               // how often it arrived damaged
	storeBegun    bool              // its object is being fetched from the store
	objectDamaged bool              // its object is damaged
	notBefore     time.Time         // when the relay, which was still fetching it, is asked again
}

// rewind has all pieces from this offset on asked for again, of any source.
func (c *segmentCopy) rewind(offset uint64) { c.from, c.next, c.outOfOrder = nil, offset, nil }

// offset returns how many bytes of a segment have arrived.
func (s *Copier) offset(c *segmentCopy) uint64 {
	if s.staging == nil {
		return 0
	}
	return s.staging.Offset(c.part)
}

// releaseSource ends the requests for a segment, which may then get another source.
func (s *Copier) releaseSource(c *segmentCopy) {
	for i := 0; i < len(s.requests); {
		if s.requests[i].segment == c {
			s.removeRequest(i)
		} else {
			i++
		}
	}
	c.rewind(s.offset(c))
}

// copy asks for the next pieces of the first segments, and verifies segments that have arrived whole.
func (s *Copier) copy(now time.Time) (some bool, err error) {
	if len(s.segments) == 0 {
		return true, s.finish()
	}
	atOnce := fetchSegments
	if s.fromAfar {
		atOnce = farWindow // small segments must fill the line, too
	}
	for _, c := range s.segments[:min(atOnce, len(s.segments))] {
		if s.offset(c) == c.part.Bytes {
			return true, s.verifySegment(c)
		}
		if now.Before(c.notBefore) {
			break // the relay fetches in the same order
		}
		asked, err := s.requestChunks(c, now)
		if err != nil {
			return some, err
		}
		some = some || asked
		if s.phase != phaseCopy || asked && c.from == nil { // the segment may have left the list
			return true, nil
		}
	}
	return some, nil
}

// requestChunks asks for the next pieces of a segment.
func (s *Copier) requestChunks(c *segmentCopy, now time.Time) (some bool, err error) {
	if c.from == nil {
		switch s.chooseProvider(c, now) {
		case storeProvides:
			return true, s.fetchObject(c, now)
		case nobodyProvides:
			return false, nil
		}
		if c.from == nil && len(c.excluded) >= len(s.sources) {
			s.handleUnavailable(c, now)
			return true, nil
		}
		if c.from == nil {
			c.from = s.idleSource(now, s.mayGive(c, now))
		}
		if c.from == nil {
			return s.handleUnanswered(c, now), nil
		}
	}
	end := min(c.part.Bytes, s.offset(c)+farWindow*uint64(s.opts.ChunkBytes))
	for c.next < end && c.from.underWay < c.from.window() && !now.Before(c.from.notBefore) && s.rate.Wait(now) == 0 {
		length := uint32(min(uint64(s.opts.ChunkBytes), c.part.Bytes-c.next))
		if !s.send(c.from, bulkFrame{kind: bulkChunkRequest, part: c.part, offset: c.next, length: length}, c, now) {
			s.releaseSource(c)
			break
		}
		c.next += uint64(length)
		some = true
	}
	return some, nil
}

// handleUnavailable handles a segment that no source has, nor the store.
func (s *Copier) handleUnavailable(c *segmentCopy, now time.Time) {
	if s.current.repair && c.refusals == len(s.sources) {
		switch {
		case s.staging.IsCold(c.part):
			s.giveUpObject(c)
			return
		case c.refusals > 0: // without other members there is no state to rebuild from
			s.opts.Irreparable(&vfs.CorruptError{File: c.part.ID(), Reason: "the segment's file is damaged, and no other member " +
				"has one of its length"})
		}
	}
	// The others may have merged the segment; a newer manifest names the merge.
	s.opts.Logger.Warn("no peer has a segment of the snapshot; it is asked for anew", "segment", c.part.ID())
	s.retryAt = now.Add(fetchPause)
	s.startOver()
}

// handleUnanswered handles a segment that some sources do not have, or gave damaged, while all others do not answer. It says
// whether it did anything.
//
// The silent ones may be gone for good, and a merge may have removed the file everywhere else, so a newer snapshot is asked
// for. A repair starts over with the present members, after a snapshot that a leader offers, or after the repair of another
// segment. When every excluded source gave damaged data it is asked once more, since this node may have done the damage.
func (s *Copier) handleUnanswered(c *segmentCopy, now time.Time) bool {
	for _, o := range s.sources {
		if !slices.Contains(c.excluded, o.id) && !now.Before(o.notBefore) {
			return false // it is busy, and may have the segment
		}
	}
	if len(c.excluded) == 0 {
		if !s.current.repair || !s.otherRepairs() {
			return false
		}
		s.retryAt = now.Add(fetchPause)
		s.startOver()
		return true
	}
	if c.refusals == 0 {
		c.excluded = nil // verifySegment bounds how often
		return true
	}
	s.opts.Logger.Warn("some peers do not have a segment of the snapshot, the others do not answer; it is asked for anew",
		"segment", c.part.ID())
	s.retryAt = now.Add(fetchPause)
	s.startOver()
	return true
}

// handleChunk takes a piece of a segment; false when it is not the piece that was asked for.
func (s *Copier) handleChunk(r *pieceRequest, f bulkFrame) (ok bool, err error) {
	c := r.segment
	if s.phase != phaseCopy || r.to != c.from {
		return false, nil
	}
	switch {
	case f.kind == bulkLater && r.to == s.relay():
		r.to.failures, c.notBefore = 0, s.opts.Now().Add(laterPause)
		s.releaseSource(c)
		return true, nil
	case f.kind == bulkRefusal || f.kind == bulkLater:
		c.excluded = append(c.excluded, r.to.id)
		c.refusals++
		s.releaseSource(c)
		return true, nil
	case f.kind != bulkChunk || f.offset != r.offset || len(f.data) != int(r.length):
		r.to.fail(s.opts.Now())
		s.releaseSource(c)
		return false, nil
	}
	if !slices.Contains(c.sentBy, r.to.id) {
		c.sentBy = append(c.sentBy, r.to.id)
	}
	r.to.failures = 0
	s.renewShare()
	if r.to.far {
		s.metrics.farBytes.Add(float64(len(f.data)))
	}
	s.fetched += uint64(len(f.data))
	s.metrics.fetchedBytes.Add(float64(len(f.data)))
	if c.outOfOrder == nil {
		c.outOfOrder = make(map[uint64][]byte)
	}
	c.outOfOrder[f.offset] = f.data
	for {
		at := s.offset(c)
		data, ok := c.outOfOrder[at]
		if !ok {
			break
		}
		delete(c.outOfOrder, at)
		if err := s.staging.Append(c.part, data); err != nil {
			return true, err
		}
	}
	s.setProgress(fmt.Sprintf("fetching the snapshot at %d: %d bytes came, %d segments are not complete", s.manifest.index,
		s.fetched, len(s.segments)))
	return true, nil
}

// verifySegment takes a segment that has arrived whole into the staged state. A damaged one is fetched again, from other
// sources if there are any.
func (s *Copier) verifySegment(c *segmentCopy) error {
	err := s.staging.Finish(c.part)
	switch {
	case err == nil:
		s.segments = slices.DeleteFunc(s.segments, func(o *segmentCopy) bool { return o == c })
		s.metrics.fetchedSegments.Inc()
		s.recordOrigin(c, nodeapi.FromMember+strings.Trim(fmt.Sprint(c.sentBy), "[]"))
		s.opts.Logger.Info("segment fetched", "segment", c.part.ID(), "bytes", c.part.Bytes, "from", fmt.Sprint(c.sentBy))
		return nil
	case !vfs.IsCorrupt(err):
		s.releaseSource(c)
		return err
	}
	s.metrics.refetches.Inc()
	s.opts.Logger.Warn("a segment came damaged; it is fetched again, from another peer if there is one", "segment", c.part.ID(),
		"from", fmt.Sprint(c.sentBy), "error", err)
	c.damagedCopies++
	if c.damagedCopies == maxDamagedCopies {
		s.retryAt = s.opts.Now().Add(fetchPause)
		s.startOver()
		return nil
	}
	c.excluded, c.sentBy = append(c.excluded, c.sentBy...), nil
	if len(c.excluded) >= len(s.sources) {
		c.excluded = nil
	}
	s.releaseSource(c)
	return nil
}
