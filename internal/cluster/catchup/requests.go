package catchup

import (
	"slices"
	"time"
)

// bulkAnswer is a frame that answers a request, and the member that sent it.
type bulkAnswer struct {
	from  uint64
	frame bulkFrame
}

// pieceRequest is a request for a piece of a manifest or of a segment, until it is answered.
type pieceRequest struct {
	id       uint64
	to       *source
	segment  *segmentCopy // nil: it is for the manifest
	offset   uint64
	length   uint32
	deadline time.Time
}

// source is another member that pieces are fetched from.
type source struct {
	id        uint64
	underWay  int       // requests
	notBefore time.Time // it is asked nothing before

	far          bool // it stands in another region
	besideLeader bool // it stands in the region of the member that offers the snapshot
	failures     int  // since it last gave a piece of a segment
	timeouts     int
}

// send sends a request to a source; false when the network does not take it now.
func (s *Copier) send(to *source, f bulkFrame, c *segmentCopy, now time.Time) bool {
	s.nextID++
	f.id = s.nextID
	if !s.opts.Send(to.id, f.encode()) {
		to.fail(now)
		return false
	}
	to.underWay++
	s.rate.Take(now, int64(f.length))
	s.requests = append(s.requests, &pieceRequest{id: f.id, to: to, segment: c, offset: f.offset, length: f.length,
		deadline: now.Add(to.timeout())})
	return true
}

// endRequest ends the request that an answer belongs to, and returns it; nil when there is none.
func (s *Copier) endRequest(from, id uint64) *pieceRequest {
	for i, r := range s.requests {
		if r.id == id && r.to.id == from {
			s.removeRequest(i)
			s.extendDeadlines(r)
			return r
		}
	}
	return nil
}

// removeRequest removes the i-th request.
func (s *Copier) removeRequest(i int) {
	s.requests[i].to.underWay--
	s.requests = slices.Delete(s.requests, i, i+1)
}

// cancelRequests ends all requests. Answers to them are dropped.
func (s *Copier) cancelRequests() {
	for _, r := range s.requests {
		r.to.underWay--
	}
	s.requests = s.requests[:0]
	for _, c := range s.segments {
		c.rewind(s.offset(c))
	}
}

// expireRequests ends the requests that were not answered in time, and pauses their sources.
func (s *Copier) expireRequests(now time.Time) (some bool) {
	for i := 0; i < len(s.requests); {
		r := s.requests[i]
		if now.Before(r.deadline) {
			i++
			continue
		}
		some = true
		s.removeRequest(i)
		s.timeOut(r.to, now)
		s.metrics.timeouts.Inc()
		if r.segment != nil {
			s.releaseSource(r.segment)
		}
	}
	return some
}

// handleAnswer handles the oldest answer in the inbox, and says whether there was one.
func (s *Copier) handleAnswer() bool {
	s.mu.Lock()
	if len(s.inbox) == 0 {
		s.mu.Unlock()
		return false
	}
	a := s.inbox[0]
	s.inbox[0] = bulkAnswer{}
	s.inbox = s.inbox[1:]
	s.mu.Unlock()
	r := s.endRequest(a.from, a.frame.id)
	var ok bool
	var err error
	switch {
	case r == nil: // nobody asked for it, or its request has ended
	case r.segment == nil:
		ok = s.handleManifest(r, a.frame)
	default:
		ok, err = s.handleChunk(r, a.frame)
	}
	if !ok && err == nil && a.frame.kind != bulkLater { // the first of these ends the requests behind it
		s.metrics.dropped.WithLabelValues("not asked for").Inc()
	}
	if err != nil {
		s.pauseAfter(err)
	}
	return true
}

// idleSource returns the source with the fewest requests, of those that suit and may be asked now; nil when there is none.
func (s *Copier) idleSource(now time.Time, suits func(*source) bool) *source {
	var best *source
	for _, o := range s.sources {
		if o.underWay < o.window() && !now.Before(o.notBefore) && suits(o) && (best == nil || o.underWay < best.underWay) {
			best = o
		}
	}
	return best
}
