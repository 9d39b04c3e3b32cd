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

// A segmentCopy is a segment being fetched in chunks. It has one source at a time, and another
// source can resume where the last one stopped.
type segmentCopy struct {
	part          ledger.SegmentPart
	from          *source
	next          uint64            // offset of the first byte not yet requested
	outOfOrder    map[uint64][]byte // chunks that arrived early, by offset; at most farWindow
	sentBy        []uint64          // members that supplied chunks
	excluded      []uint64          // members that lack it or supplied corrupt data
	rejections    int               // number of excluded members that lack it
	corruptCopies int               // number of times it arrived corrupt
	storeBegun    bool              // its object is being fetched from the store
	isStoreSlow   bool              // the last request to the store ended after a part of its bytes
	objectCorrupt bool              // its object is corrupt
	notBefore     time.Time         // when to retry a relay that was still fetching it
}

// rewind clears the source, so that all chunks from offset on are requested again.
func (c *segmentCopy) rewind(offset uint64) { c.from, c.next, c.outOfOrder = nil, offset, nil }

// receivedBytes returns the number of bytes of a segment received so far.
func (s *Copier) receivedBytes(c *segmentCopy) uint64 {
	if s.staging == nil {
		return 0
	}
	return s.staging.Offset(c.part)
}

// releaseSource cancels a segment's requests, so that it can use another source.
func (s *Copier) releaseSource(c *segmentCopy) {
	for i := 0; i < len(s.requests); {
		if s.requests[i].segment == c {
			s.removeRequest(i)
		} else {
			i++
		}
	}
	c.rewind(s.receivedBytes(c))
}

// copySegments requests the next chunks of the first few segments and verifies complete ones.
func (s *Copier) copySegments(now time.Time) (some bool, err error) {
	if len(s.segments) == 0 {
		return true, s.finishFetch()
	}
	concurrency := fetchSegments
	if s.crossRegion {
		concurrency = farWindow // keep the link full even with small segments
	}
	for _, c := range s.segments[:min(concurrency, len(s.segments))] {
		if s.receivedBytes(c) == c.part.Bytes {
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
		if s.phase != phaseCopy || (asked && c.from == nil) { // the segment may have left the list
			return true, nil
		}
	}
	return some, nil
}

// requestChunks requests the next chunks of a segment.
func (s *Copier) requestChunks(c *segmentCopy, now time.Time) (some bool, err error) {
	if c.from == nil {
		switch s.chooseProvider(c, now) {
		case storeProvides:
			return true, s.fetchObject(c, now)
		case noProvider:
			return false, nil
		}
		if c.from == nil && len(c.excluded) >= len(s.sources) {
			s.handleUnavailable(c, now)
			return true, nil
		}
		if c.from == nil {
			c.from = s.idleSource(now, s.sourceFilter(c, now))
		}
		if c.from == nil {
			return s.handleUnanswered(c, now), nil
		}
	}
	end := min(c.part.Bytes, s.receivedBytes(c)+farWindow*uint64(s.opts.ChunkBytes))
	for c.next < end && c.from.inFlight < c.from.window() && !now.Before(c.from.notBefore) && s.rate.Wait(now) == 0 {
		length := uint32(min(uint64(s.opts.ChunkBytes), c.part.Bytes-c.next))
		if !s.sendRequest(c.from, bulkFrame{kind: bulkChunkRequest, part: c.part, offset: c.next, length: length}, c, now) {
			s.releaseSource(c)
			break
		}
		c.next += uint64(length)
		some = true
	}
	return some, nil
}

// handleUnavailable handles a segment that is missing from every source and from the object store.
func (s *Copier) handleUnavailable(c *segmentCopy, now time.Time) {
	if s.current.repair && c.rejections == len(s.sources) && s.isInManifest(c.part.ID()) {
		switch {
		case s.staging.IsCold(c.part):
			s.giveUpObject(c)
			return
		case c.rejections > 0: // without other members there is no state to rebuild from
			s.opts.Irreparable(&vfs.CorruptError{File: c.part.ID(), Reason: "the segment's file is corrupt, and no other member has a file of the same length"})
		}
	}
	// The peers may have merged the segment, in which case a newer manifest lists the result.
	s.opts.Logger.Warn("snapshot segment not found on any peer; requesting a new snapshot", "segment", c.part.ID())
	s.retryAt = now.Add(fetchPause)
	s.startOver()
}

// isInManifest reports whether the local ledger still has a segment. A compaction may remove one
// while a repair works from an earlier manifest.
func (s *Copier) isInManifest(id string) bool {
	for _, g := range s.opts.Ledger.Manifest().Segments {
		if g.ID == id {
			return true
		}
	}
	return false
}

// handleUnanswered handles a segment that no responsive source can supply: each source lacks the
// segment, has supplied corrupt data, or is unresponsive. It reports whether it did anything.
//
// The unresponsive sources may be gone permanently, and a compaction may have removed the file
// everywhere else, so the fetcher requests a newer snapshot. A repair restarts with the current
// members, after any offered snapshot or other repair. If every excluded source supplied corrupt
// data, those sources are tried again, because this node may have caused the corruption.
func (s *Copier) handleUnanswered(c *segmentCopy, now time.Time) bool {
	for _, o := range s.sources {
		if !slices.Contains(c.excluded, o.id) && !now.Before(o.notBefore) {
			return false // a busy member may have the segment
		}
	}
	if len(c.excluded) == 0 {
		if !s.current.repair || !s.hasOtherRepairs() {
			return false
		}
		s.retryAt = now.Add(fetchPause)
		s.startOver()
		return true
	}
	if c.rejections == 0 {
		c.excluded = nil // verifySegment limits the retries
		return true
	}
	s.opts.Logger.Warn("snapshot segment not found on any responsive peer; requesting a new snapshot",
		"segment", c.part.ID())
	s.retryAt = now.Add(fetchPause)
	s.startOver()
	return true
}

// handleChunk handles a segment chunk. It returns false if the chunk is not the one requested.
func (s *Copier) handleChunk(r *chunkRequest, f bulkFrame) (ok bool, err error) {
	c := r.segment
	if s.phase != phaseCopy || r.to != c.from {
		// The copy has started over or has changed its source since the request.
		return false, nil
	}

	switch {
	case f.kind == bulkLater && r.to == s.activeRelay():
		// The relay is still fetching the segment itself. It has responded, so it stays the active
		// relay.
		r.to.failures, c.notBefore = 0, s.opts.Now().Add(laterPause)
		s.releaseSource(c)
		return true, nil
	case f.kind == bulkRejection || f.kind == bulkLater:
		// The member cannot supply this segment, but may have others, so it is not backed off.
		c.excluded = append(c.excluded, r.to.id)
		c.rejections++
		s.releaseSource(c)
		return true, nil
	case f.kind != bulkChunk || f.offset != r.offset || len(f.data) != int(r.length):
		// Any other range would leave a gap or an overlap in the staged file.
		r.to.backOff(s.opts.Now())
		s.releaseSource(c)
		return false, nil
	}

	// The segment is verified only as a whole, so any sender may be the cause of a corrupt one.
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

	// Several requests are in flight, but the staged file can only be appended to.
	if c.outOfOrder == nil {
		c.outOfOrder = make(map[uint64][]byte)
	}
	c.outOfOrder[f.offset] = f.data
	for {
		at := s.receivedBytes(c)
		data, ok := c.outOfOrder[at]
		if !ok {
			break
		}
		delete(c.outOfOrder, at)
		if err := s.staging.Append(c.part, data); err != nil {
			return true, err
		}
	}

	s.setProgress(fmt.Sprintf("fetching the snapshot at %d: %d bytes received, %d segments remaining", s.manifest.index,
		s.fetched, len(s.segments)))
	return true, nil
}

// verifySegment verifies a complete segment and adds it to the staged state. A corrupt segment is
// fetched again, from other sources if possible.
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
	s.opts.Logger.Warn("received corrupt segment; fetching it again, from another peer if possible", "segment", c.part.ID(),
		"from", fmt.Sprint(c.sentBy), "error", err)
	c.corruptCopies++
	if c.corruptCopies == maxCorruptCopies {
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
