package catchup

import (
	"cmp"
	"slices"
	"time"
)

// A bulkResponse is a response frame and its sender.
type bulkResponse struct {
	from  uint64
	frame bulkFrame
}

// A chunkRequest is an outstanding request for a chunk of a manifest or segment.
type chunkRequest struct {
	id       uint64
	to       *source
	segment  *segmentCopy // nil for the manifest
	offset   uint64
	length   uint32
	deadline time.Time
}

// A source is a member from which chunks are fetched.
type source struct {
	id        uint64
	inFlight  int       // number of outstanding requests
	notBefore time.Time // end of its backoff

	far            bool // it is in another region
	inLeaderRegion bool // it is in the region of the member that offered the snapshot
	failures       int  // failures since it last delivered a segment chunk
	timeouts       int
}

// sendRequest sends a request to a source and reports whether the network accepted it.
func (s *Copier) sendRequest(to *source, f bulkFrame, c *segmentCopy, now time.Time) bool {
	s.nextID++
	f.id = s.nextID
	if !s.opts.Send(to.id, f.encode()) {
		to.backOff(now)
		return false
	}
	to.inFlight++
	s.rate.Take(now, int64(f.length))
	s.requests = append(s.requests, &chunkRequest{id: f.id, to: to, segment: c, offset: f.offset, length: f.length,
		deadline: now.Add(to.timeout())})
	return true
}

// endRequest removes and returns the request that a response belongs to. It returns nil if no
// request matches.
func (s *Copier) endRequest(from, id uint64) *chunkRequest {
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
	s.requests[i].to.inFlight--
	s.requests = slices.Delete(s.requests, i, i+1)
}

// cancelRequests cancels all requests. Responses to them are dropped.
func (s *Copier) cancelRequests() {
	for _, r := range s.requests {
		r.to.inFlight--
	}
	s.requests = s.requests[:0]
	for _, c := range s.segments {
		c.rewind(s.receivedBytes(c))
	}
}

// expireRequests cancels the timed-out requests and pauses their sources.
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

// handleResponse handles the oldest response in the inbox and reports whether there was one.
func (s *Copier) handleResponse() bool {
	s.mu.Lock()
	if len(s.inbox) == 0 {
		s.mu.Unlock()
		return false
	}
	a := s.inbox[0]
	s.inbox[0] = bulkResponse{}
	s.inbox = s.inbox[1:]
	s.mu.Unlock()
	r := s.endRequest(a.from, a.frame.id)
	var ok bool
	var err error
	switch {
	case r == nil: // unsolicited, or its request was canceled
	case r.segment == nil:
		ok = s.handleManifest(r, a.frame)
	default:
		ok, err = s.handleChunk(r, a.frame)
	}
	// The first "later" response cancels the requests after it, so further "later" responses are
	// not counted as unsolicited.
	if !ok && err == nil && a.frame.kind != bulkLater {
		s.metrics.dropped.WithLabelValues("not asked for").Inc()
	}
	if err != nil {
		s.pauseAfter(err)
	}
	return true
}

// idleSource returns the suitable, available source with the fewest outstanding requests, or nil. Failures
// break a tie, or two members that are down would take turns for ever.
func (s *Copier) idleSource(now time.Time, suits func(*source) bool) *source {
	var best *source
	for _, o := range s.sources {
		if o.inFlight >= o.window() || now.Before(o.notBefore) || !suits(o) {
			continue
		}
		if best == nil || cmp.Or(cmp.Compare(o.inFlight, best.inFlight), cmp.Compare(o.failures, best.failures)) < 0 {
			best = o
		}
	}
	return best
}
