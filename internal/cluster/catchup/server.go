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
	// maxServeQueue and maxServeQueueOfPeer bound the requests that wait. Others are dropped; the members that sent them
	// repeat them.
	maxServeQueue       = 256
	maxServeQueueOfPeer = 32
	// maxKeptManifests is how many encoded manifests are kept for members that copy them, and keepManifestFor for how long
	// after the last request.
	maxKeptManifests = 2
	keepManifestFor  = time.Minute
	// servePoll is the shortest wait between two answers. Short waits spread the load: the member that fetches hashes and
	// writes a burst all at once, which delays its other work.
	servePoll = time.Millisecond
)

// server answers members that copy a snapshot from this node, with pieces of its manifest and of its segments, at a bounded
// rate. One goroutine calls step; any may call enqueue.
type server struct {
	opts      *Options
	metrics   *metrics
	rate      quota.Bandwidth
	shareWith func(id uint64) (sh share, neighbour bool)

	mu    sync.Mutex
	queue []serveRequest // guarded by mu

	kept []keptManifest // newest last
	lent bool           // a neighbour was given a manifest that was not installed yet
}

// serveRequest is a request that waits for its answer.
type serveRequest struct {
	from  uint64
	frame bulkFrame
	since time.Time
}

// enqueue adds a request, if there is room. Any goroutine may call it.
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

// wait returns how long step has nothing to do unless it is woken; 0 is until it is woken. With requests it is until the rate
// allows the next answer, and without any until a kept manifest may be released. The goroutine that calls step calls it.
func (s *server) wait() time.Duration {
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

// ServeStep answers one request of another member, if there is one.
func (s *Copier) ServeStep() (worked bool) { return s.server.step() }

// ServeWait returns how long ServeStep has nothing to do unless it is woken; 0 is until it is woken.
func (s *Copier) ServeWait() time.Duration { return s.server.wait() }

// ServeWoken returns the channel that gets a value when a request has arrived.
func (s *Copier) ServeWoken() <-chan struct{} { return s.serveWoken }

// step answers the oldest request, if the rate and the network allow it.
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
	payload, bytes, err := s.answer(r.from, r.frame, now)
	if vfs.IsNoDescriptor(err) {
		s.pop() // a refusal would mean that this member lacks the segment; the other side asks again
		return true
	}
	if vfs.IsCorrupt(err) {
		// This member's file is damaged, too. It sends no refusal, which would mean that it does not have the segment. Without an
		// answer the other side asks other members, or this one again, which may have repaired its file by then.
		s.opts.Logger.Warn("a part of a snapshot cannot be read here; it is not answered", "to", r.from, "error", err)
		s.pop()
		return true
	}
	if err != nil {
		if !errors.Is(err, ledger.ErrNoSegment) && !errors.Is(err, ledger.ErrRebuilding) {
			s.opts.Logger.Warn("a request for a part of a snapshot cannot be answered", "from", r.from, "error", err)
		}
		refusal := bulkFrame{kind: bulkRefusal, id: r.frame.id}
		payload = refusal.encode()
	}
	s.pop()
	if !s.opts.Send(r.from, payload) {
		// The queue to that peer is full, or the peer is gone. The requests of others go first.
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

// answer returns the frame that answers a request, and how many bytes of the snapshot it has.
func (s *server) answer(from uint64, f bulkFrame, now time.Time) (payload []byte, bytes int, err error) {
	sh, neighbour := s.shareWith(from) // first: it ends only after its segments are installed
	s.keepLent(sh, neighbour, now)
	if f.kind == bulkManifestRequest {
		piece, shared := sh.answerManifest(f, now)
		if !shared {
			piece, err = s.manifest(f, now)
		}
		if err != nil {
			return nil, 0, err
		}
		piece.id = f.id
		return piece.encode(), len(piece.data), nil
	}
	file, err := s.segment(f.part, now)
	if neighbour && errors.Is(err, ledger.ErrNoSegment) {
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
	payload, data := chunkRoom(f.id, f.offset, f.length)
	n, err := file.ReadAt(data, int64(f.offset))
	if n < len(data) {
		if err == nil || errors.Is(err, io.EOF) {
			err = &vfs.CorruptError{File: file.Name(), Offset: int64(f.offset) + int64(n), Reason: "the file ends early"}
		}
		return nil, 0, fmt.Errorf("read segment: %w", err)
	}
	return payload, len(data), nil
}

// readEvicted answers a request for a segment that this member has in its own store only.
func (s *server) readEvicted(f bulkFrame) (payload []byte, bytes int, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), fetchTimeout)
	defer cancel()
	payload, data := chunkRoom(f.id, f.offset, f.length)
	if err := s.opts.Ledger.ReadEvicted(ctx, f.part, f.offset, data); err != nil {
		return nil, 0, err
	}
	return payload, len(data), nil
}
