package catchup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// maxServeQueue and maxServeQueueOfPeer limit the queued requests. Excess requests are dropped,
	// and their senders retry.
	maxServeQueue       = 256
	maxServeQueueOfPeer = 32
	// maxKeptManifests is the number of encoded manifests retained for transfers, and
	// keepManifestFor is how long each is retained after its last request.
	maxKeptManifests = 2
	keepManifestFor  = time.Minute
	// servePoll is the minimum wait between responses. Short waits spread the load, because the
	// receiver hashes and writes a whole burst without a pause, which delays its other work.
	servePoll = time.Millisecond
)

// A server sends chunks of the local manifest and segments to other members at a limited rate. One
// goroutine calls step, and any may call enqueue.
type server struct {
	opts      *Options
	metrics   *metrics
	rate      quota.Bandwidth
	shareWith func(id uint64) (sh share, neighbour bool)

	mu    sync.Mutex
	queue []serveRequest // guarded by mu

	kept []keptManifest // newest last
	lent bool           // a same-region peer was sent a manifest that is not installed yet
}

// A serveRequest is a queued request.
type serveRequest struct {
	from  uint64
	frame bulkFrame
	since time.Time
}

// enqueue queues a request and reports whether there was capacity. It is safe for concurrent use.
func (s *server) enqueue(from uint64, f bulkFrame) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	ofPeer := 0
	for i := range s.queue {
		if s.queue[i].from == from {
			ofPeer++
		}
	}
	if len(s.queue) >= maxServeQueue || ofPeer >= maxServeQueueOfPeer {
		return false
	}
	s.queue = append(s.queue, serveRequest{from, f, s.opts.Now()})
	return true
}

// idleTime returns how long to wait for a wakeup before calling step again, or 0 for indefinitely.
// If requests are queued, the wait lasts until the rate limit allows the next response. Otherwise
// it lasts until a kept manifest may expire. Only the goroutine that calls step may call idleTime.
func (s *server) idleTime() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case len(s.queue) == 0 && len(s.kept) > 0:
		return keepManifestFor
	case len(s.queue) == 0:
		return 0
	}
	return max(s.rate.Wait(s.opts.Now()), servePoll)
}

// pop removes the oldest request.
func (s *server) pop() {
	s.mu.Lock()
	s.queue[0] = serveRequest{}
	s.queue = s.queue[1:]
	s.mu.Unlock()
}

// ServeStep serves one queued request, if there is one.
func (s *Copier) ServeStep() (worked bool) { return s.server.step() }

// ServeWait returns how long to wait for a wakeup before calling ServeStep again. Zero means
// indefinitely.
func (s *Copier) ServeWait() time.Duration { return s.server.idleTime() }

// ServeWoken returns a channel that is signaled when a request arrives.
func (s *Copier) ServeWoken() <-chan struct{} { return s.serveWoken }

// step serves the oldest request, if the rate limit and the network allow it.
func (s *server) step() (worked bool) {
	now := s.opts.Now()
	s.releaseManifests(func(k *keptManifest) bool { return now.Sub(k.used) > keepManifestFor })
	s.mu.Lock()
	if len(s.queue) == 0 {
		s.mu.Unlock()
		return false
	}
	r := s.queue[0]
	s.mu.Unlock()
	if s.rate.Wait(now) > 0 {
		return false
	}
	payload, bytes, err := s.buildResponse(r.from, r.frame, now)
	if vfs.IsNoDescriptor(err) {
		s.pop() // a rejection would mean that the segment is absent, so let the peer retry
		return true
	}
	if vfs.IsCorrupt(err) {
		// The local file is corrupt too. A rejection would mean that this member lacks the segment,
		// so send nothing. The peer then tries other members, or retries this one, which may have
		// repaired its file by then.
		s.opts.Logger.Warn("failed to read snapshot chunk; not responding", "to", r.from, "error", err)
		s.pop()
		return true
	}
	if err != nil {
		if !errors.Is(err, ledger.ErrNoSegment) && !errors.Is(err, ledger.ErrRebuilding) {
			s.opts.Logger.Warn("rejecting snapshot chunk request", "from", r.from, "error", err)
		}
		rejection := bulkFrame{kind: bulkRejection, id: r.frame.id}
		payload = rejection.encode()
	}
	s.pop()
	if !s.opts.Send(r.from, payload) {
		// The peer's send queue is full or the peer is gone. Serve other requests first.
		if now.Sub(r.since) < fetchTimeout/2 {
			s.mu.Lock()
			s.queue = append(s.queue, r)
			s.mu.Unlock()
		} else {
			s.metrics.unsent.Inc()
		}
		return false
	}
	s.rate.Take(now, int64(len(payload)))
	s.metrics.servedBytes.Add(float64(bytes))
	return true
}

// buildResponse returns the response frame for a request and the number of snapshot bytes in it.
func (s *server) buildResponse(from uint64, f bulkFrame, now time.Time) (payload []byte, bytes int, err error) {
	// Load the share before looking for the segment, because the share ends only after its segments
	// are installed.
	sh, neighbor := s.shareWith(from)
	s.keepLent(sh, neighbor, now)
	if f.kind == bulkManifestRequest {
		chunk, shared := sh.manifestResponse(f, now)
		if !shared {
			chunk, err = s.manifestChunk(f, now)
		}
		if err != nil {
			return nil, 0, err
		}
		chunk.id = f.id
		return chunk.encode(), len(chunk.data), nil
	}
	file, err := s.openSegment(f.part, now)
	if neighbor && errors.Is(err, ledger.ErrNoSegment) {
		if payload, bytes, ok := s.readIncoming(sh, f, now); ok {
			return payload, bytes, nil
		}
	}
	if s.opts.Private && errors.Is(err, ledger.ErrNoSegment) {
		return s.readEvicted(f)
	}
	if err != nil {
		return nil, 0, err
	}
	defer file.Close()
	payload, data := newChunkFrame(f.id, f.offset, f.length)
	n, err := file.ReadAt(data, int64(f.offset))
	if n < len(data) {
		if err == nil || errors.Is(err, io.EOF) {
			err = &vfs.CorruptError{File: file.Name(), Offset: int64(f.offset) + int64(n), Reason: "the file is truncated"}
		}
		return nil, 0, fmt.Errorf("read segment: %w", err)
	}
	return payload, len(data), nil
}

// readEvicted serves a segment that exists only in this member's private object store.
func (s *server) readEvicted(f bulkFrame) (payload []byte, bytes int, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), fetchTimeout)
	defer cancel()
	payload, data := newChunkFrame(f.id, f.offset, f.length)
	if err := s.opts.Ledger.ReadEvicted(ctx, f.part, f.offset, data); err != nil {
		return nil, 0, err
	}
	return payload, len(data), nil
}
