package transport

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
)

// A stream is the outbound traffic to one peer in one class: its queue and the sender that owns the
// connection.
type stream struct {
	t      *Transport
	peer   *peer
	id     uint64
	class  Class
	log    *slog.Logger
	queue  *queue
	wakeup chan struct{} // signaled when the peer may have become reachable

	// Owned by the sender goroutine.
	failures int // consecutive failed connection attempts
	rng      *rand.Rand

	replyOnly atomic.Bool // the peer is not a member and only receives replies
	large     atomic.Bool // a large batch is being written

	sent     counts
	connects atomic.Uint64
	breaks   atomic.Uint64
	dropped  [dropReasons]atomic.Uint64

	// Counters maintained by the farWriter.
	plain, excess atomic.Uint64 // bytes
	throttled     atomic.Int64  // nanoseconds

	mu            sync.Mutex
	addr          string // address from SetPeers
	advertised    string // address that the peer advertised
	useAdvertised bool   // which address to dial next
	connected     bool
	link          *link // while connected
	lastErr       error
}

func newStream(t *Transport, p *peer, c Class) *stream {
	id := p.id
	return &stream{
		t: t, peer: p, id: id, class: c,
		log:    t.o.Logger.With("peer", id, "class", c.String()),
		queue:  newQueue(t.o.QueueFrames, t.o.QueueBytes),
		wakeup: make(chan struct{}, 1),
		rng:    rand.New(rand.NewPCG(t.o.Seed^id<<8, uint64(c))),
	}
}

// send queues a frame, or drops and counts it.
func (s *stream) send(it item) bool {
	most := s.t.o.MaxFrameBytes
	if s.class == Bulk {
		most = MaxBulkBytes
	}
	why := dropLarge
	if it.size-frameHeader <= most {
		why = s.queue.push(it)
	}
	if why != dropNone {
		s.countDropped(why, 1)
	}
	return why == dropNone
}

func (s *stream) countDropped(why dropReason, frames int) { s.dropped[why].Add(uint64(frames)) }

func (s *stream) wake() {
	select {
	case s.wakeup <- struct{}{}:
	default:
	}
}

func (s *stream) setAddr(addr string) {
	s.mu.Lock()
	changed := s.addr != addr
	s.addr = addr
	s.useAdvertised = s.useAdvertised && !changed
	s.mu.Unlock()
	if changed {
		s.wake()
	}
}

func (s *stream) setReplyOnly(yes bool) {
	if s.replyOnly.Swap(yes) != yes {
		s.wake() // the next ping informs the peer
	}
}

func (s *stream) setAdvertised(addr string) {
	s.mu.Lock()
	s.advertised = addr
	s.mu.Unlock()
	s.wake()
}

// nextAddr returns the address to dial, or "" if none is known. It alternates between the listed
// and the advertised address after each failure, because a member that has moved advertises its new
// address before the membership reflects it.
func (s *stream) nextAddr(failed bool) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if failed {
		s.useAdvertised = !s.useAdvertised
	}
	if s.advertised != "" && (s.useAdvertised || s.addr == "") {
		return s.advertised
	}
	return s.addr
}

// run connects, sends and reconnects until ctx ends. Queued frames survive one broken connection.
// If the peer is then unreachable, the queued frames are dropped. New frames are dropped too, until
// the peer is reachable again.
func (s *stream) run(ctx context.Context) {
	defer func() { s.countDropped(dropClosed, s.queue.rejectAll(dropClosed)) }()
	for failed := false; ctx.Err() == nil; {
		began := time.Now()
		err := errNoAddress
		addr := s.nextAddr(failed)
		if addr != "" {
			err = s.dialAndSend(ctx, addr)
		}
		if ctx.Err() != nil {
			return
		}
		failed = !s.isConnected()
		lasted := !failed && time.Since(began) > s.t.o.BackoffMax
		s.recordDisconnect(addr, err, lasted)
		if lasted {
			s.failures = 0 // the connection was healthy, so redial immediately
			continue
		}
		if failed {
			s.dropUntilConnected()
		}
		s.waitToRetry(ctx)
	}
}

// dropUntilConnected drops the queued frames and rejects new ones until there is a connection.
func (s *stream) dropUntilConnected() {
	dropped := s.queue.rejectAll(dropDown)
	s.countDropped(dropDown, dropped)
	if dropped > 0 {
		s.t.notifyBroken(s.id, s.class)
	}
}

var errNoAddress = errors.New("no address is known for the peer")

// dialAndSend dials a connection and uses it until it closes.
func (s *stream) dialAndSend(ctx context.Context, addr string) error {
	l, err := s.t.dial(ctx, s, addr)
	if err != nil {
		return err
	}
	select {
	case <-s.wakeup: // this connection satisfies the wakeup
	default:
	}
	s.markConnected(l)
	// If the member was replaced since the handshake, recheckAdmission has missed this connection.
	if err := s.t.checkAdmitted(s.id, l.instance); err != nil {
		_ = l.raw.Close() // err takes precedence
		return err
	}
	return s.runConnection(ctx, l)
}

// nextRetryDelay counts a failed connection attempt and returns the time to wait before the next.
func (s *stream) nextRetryDelay() time.Duration {
	s.failures++
	return backoff.Delay(s.t.o.BackoffMin, s.t.o.BackoffMax, s.failures, s.rng.Float64())
}

func (s *stream) waitToRetry(ctx context.Context) {
	timer := time.NewTimer(s.nextRetryDelay())
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-s.wakeup:
		s.failures = 0
	case <-ctx.Done():
	}
}

func (s *stream) markConnected(l *link) {
	s.connects.Add(1)
	s.mu.Lock()
	s.connected, s.link, s.lastErr = true, l, nil
	s.mu.Unlock()
	s.queue.open()
	s.t.quiet.forget(s.lostKey())
	level := slog.LevelInfo
	if s.class != Messages {
		level = slog.LevelDebug
	}
	s.log.Log(context.Background(), level, "connected to peer", "addr", l.addr)
}

func (s *stream) isConnected() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.connected
}

// recordDisconnect records why there is no connection, and logs the reason. Repeated reasons are
// rate-limited, except for the loss of a connection that has lasted.
func (s *stream) recordDisconnect(addr string, err error, lasted bool) {
	s.mu.Lock()
	was := s.connected
	s.connected, s.link, s.lastErr = false, nil, err
	s.mu.Unlock()
	if was {
		// Frames in flight may have been lost. A failed dial had none, and is not reported.
		s.breaks.Add(1)
		s.t.notifyBroken(s.id, s.class)
	}

	var no *rejectedError
	switch {
	case errors.As(err, &no):
		s.t.metrics.countRejection(no)
		// The node needs these reasons, which can mean that it was removed or is a copy. This
		// node's own rejection of a peer says nothing about its membership, so OnRejected requires
		// byPeer.
		if no.byPeer && (no.reason == rejectedAdmit || no.reason == rejectedCluster) && s.t.o.OnRejected != nil {
			s.t.o.OnRejected(s.id, no.text)
		}
		if original, ok := strings.CutPrefix(no.text, copyPrefix); ok && no.reason == rejectedCopy && s.t.o.OnCopy != nil {
			s.t.o.OnCopy(original)
		}
		if s.t.quiet.allow("refused " + strconv.FormatUint(s.id, 10) + no.Error()) {
			msg := "rejected a dialed peer"
			if no.byPeer {
				msg = "peer rejected this node"
			}
			s.log.Warn(msg, "addr", addr, "reason", no.text)
		}
	case was:
		// A connection that keeps breaking after its handshake would flood the log.
		if lasted || s.t.quiet.allow("short "+s.lostKey()) {
			s.log.Warn("lost peer", "addr", addr, "err", err)
		}
	case s.t.quiet.allow(s.lostKey()):
		s.log.Warn("cannot reach peer", "addr", addr, "err", err)
	}
}

func (s *stream) lostKey() string { return "lost " + s.class.String() + strconv.FormatUint(s.id, 10) }
