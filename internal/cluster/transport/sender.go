package transport

import (
	"context"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// runConnection sends queued frames until the connection closes, and returns the reason.
func (s *stream) runConnection(ctx context.Context, l *link) error {
	stop := context.AfterFunc(ctx, func() { _ = l.raw.Close() })
	defer stop()
	dead := make(chan error, 1)
	go func() { dead <- s.readPongs(l) }()

	err := s.writeLoop(ctx, l, dead)
	_ = l.raw.Close() // stops readPongs
	if err == nil {
		return <-dead
	}
	if was := <-dead; ctx.Err() == nil && !isClosed(was) {
		return was // the root cause, rather than the resulting write error
	}
	return err
}

// writeLoop writes queued frames, batching those that have accumulated. It returns nil when
// readPongs has returned.
func (s *stream) writeLoop(ctx context.Context, l *link, dead chan error) error {
	w := &writer{conn: l.conn, salt: l.out, bytes: &s.sent.bytes}
	ticker := time.NewTicker(s.t.o.Keepalive)
	defer ticker.Stop()
	var batch []item
	for {
		ping := false
		select {
		case <-ticker.C:
			ping = true
		case <-s.wakeup: // the peer dialed this node, so check that this connection is still alive
			ping = true
		default:
		}
		if batch = s.queue.takeBatch(batch[:0], flushBytes); len(batch) == 0 && !ping {
			select {
			case <-s.queue.ready:
				continue
			case <-ticker.C:
			case <-s.wakeup:
			case err := <-dead:
				dead <- err
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
			if batch = s.queue.takeBatch(batch[:0], flushBytes); len(batch) == 0 {
				ping = true
			}
		}
		batch = s.dropUnsafeSecrets(batch, l)
		s.large.Store(bytesOf(batch) >= raft.LargeBytes)
		err := s.writeBatch(ctx, w, l, batch, ping)
		s.large.Store(false)
		s.queue.done(batch)
		if err != nil {
			s.countDropped(dropBroken, len(batch))
			return fmt.Errorf("write: %w", err)
		}
		s.sent.frames.Add(uint64(len(batch)))
		clear(batch)
	}
}

func bytesOf(batch []item) (sum int) {
	for i := range batch {
		sum += batch[i].size
	}
	return sum
}

func (s *stream) writeBatch(ctx context.Context, w *writer, l *link, batch []item, ping bool) error {
	if err := s.maybeEnableFar(ctx, w, l); err != nil {
		return err
	}
	for i := range batch {
		var err error
		switch it := &batch[i]; it.kind {
		case kindMessage:
			err = w.writeMessage(it.message)
		case kindSecret:
			err = w.writeSecret(it.payload)
		default:
			err = w.writePayload(it.kind, it.payload)
		}
		if err != nil {
			return err
		}
	}
	if ping {
		if err := s.sendProbe(w, l); err != nil {
			return err
		}
		k := kindPing
		if s.replyOnly.Load() {
			k = kindReplyOnlyPing
		}
		if err := w.writePayload(k, nil); err != nil {
			return err
		}
	}
	return w.flush()
}

// readPongs reads the peer's keepalive replies until they time out or the connection closes.
func (s *stream) readPongs(l *link) error {
	r := &reader{
		r: l.r, salt: l.back, limits: pongLimits,
		arm:   func(bool) error { return l.conn.SetReadDeadline(time.Now().Add(s.t.o.IdleTimeout)) },
		moved: func(int) {},
	}
	for {
		k, payload, err := r.next()
		if err != nil {
			s.t.metrics.badFrame(err)
			_ = l.raw.Close() // unblock a pending write
			return describeClose(err, s.t.o.IdleTimeout)
		}
		if k == kindEcho {
			s.recordEcho(l, payload)
		}
		if s.class == Entries && s.large.Load() {
			s.t.notifyMoving(s.id)
		}
	}
}
