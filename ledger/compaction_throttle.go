package ledger

import (
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// Compactions are throttled once throttleFrom memtables are waiting to be flushed. A throttled
	// compaction pauses for throttlePause after every checkEvery entries, so it runs at about a
	// quarter of its speed but never stops.
	throttleFrom  = 2
	throttlePause = 5 * time.Millisecond
	// doubleRateEvery is the segment count at which the compaction rate limit doubles, because
	// reads slow down with every segment.
	doubleRateEvery = 32
	// The default rate limit protects writes. It is lifted once the ledger has not grown for
	// idleAfter, so that reads recover soon after a bulk load. Any other limit always applies.
	defaultCompactRate = 64 << 20
	idleAfter          = 250 * time.Millisecond
)

// yieldToFlusher pauses a compaction while the flusher is behind. Flushes unblock writes, whereas a
// compaction only speeds up reads. It returns ErrClosed if the ledger is closing.
func (c *compactor) yieldToFlusher() error {
	rest := time.Duration(0)
	if c.l.unbuiltMemtables() >= throttleFrom {
		rest = throttlePause
	}
	return c.l.pause(rest)
}

// unbuiltMemtables returns the number of sealed memtables that have no segment yet.
func (l *Ledger) unbuiltMemtables() (n int) {
	v := l.peekView()
	l.progress.mu.Lock()
	defer l.progress.mu.Unlock()
	for _, s := range v.sealed {
		if s.built == nil {
			n++
		}
	}
	return n
}

// pause sleeps for d. With Options.Manual it does not sleep, because the owner controls timing. It
// returns ErrClosed if the ledger is closing.
func (l *Ledger) pause(d time.Duration) error {
	var rested <-chan time.Time
	if d > 0 && !l.opts.Manual {
		rested = l.opts.After(d)
	}
	select {
	case <-l.stop:
		return ErrClosed
	default:
	}
	if rested == nil {
		return nil
	}
	select {
	case <-rested:
		return nil
	case <-l.stop:
		return ErrClosed
	}
}

// rateLimit returns the current compaction write limit in bytes per second, or 0 for no limit.
func (c *compactor) rateLimit() float64 {
	if c.l.opts.CompactBytesPerSecond <= 0 {
		return 0
	}
	return float64(c.l.opts.CompactBytesPerSecond) * (1 + float64(len(c.l.peekView().tables)/doubleRateEvery))
}

// A pacedWriter writes a compacted file at a limited rate.
type pacedWriter struct {
	ledger *Ledger
	to     vfs.Appender
	limit  quota.Bandwidth

	size   uint64    // of the ledger
	grewAt time.Time // when size was first seen
}

// Write waits for the rate limit and then writes. Waiting first lets the compaction read ahead
// during the time allotted to these bytes. Unused time is not saved up, so there are no bursts.
func (p *pacedWriter) Write(b []byte) (int, error) {
	now := p.ledger.opts.Now()
	p.limit.BytesPerSecond = p.ledger.compactor.rateLimit()
	if size := p.ledger.NextSeq(); size != p.size || p.grewAt.IsZero() {
		p.size, p.grewAt = size, now
	} else if now.Sub(p.grewAt) >= idleAfter && p.ledger.opts.CompactBytesPerSecond == defaultCompactRate {
		p.limit.BytesPerSecond = 0
	}
	if wait := p.limit.Wait(now); wait > time.Millisecond {
		if err := p.ledger.pause(wait); err != nil {
			return 0, err
		}
	}
	p.limit.Take(now, int64(len(b)))
	return p.to.Write(b)
}
