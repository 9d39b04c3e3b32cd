package ledger

import (
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// throttleFrom is how many memtables must wait for the flusher before merges are throttled, and throttlePause is how long
	// a merge then pauses after each checkEvery entries. It continues at about a quarter of its speed, and never stops.
	throttleFrom  = 2
	throttlePause = 5 * time.Millisecond
	// doubleRateEvery is the number of segments at which the bound on a merge's rate has doubled: reads have to look at all of
	// them.
	doubleRateEvery = 32
)

// throttle pauses a merge while the flusher is behind: flushes let writes go on, and a merge only makes reads faster.
// ErrClosed when the ledger is being closed.
func (c *compactor) throttle() error {
	rest := time.Duration(0)
	if c.l.unbuiltMemtables() >= throttleFrom {
		rest = throttlePause
	}
	return c.l.pause(rest)
}

// unbuiltMemtables is how many sealed memtables have no segment yet.
func (l *Ledger) unbuiltMemtables() (n int) {
	v := l.peek()
	l.progress.mu.Lock()
	defer l.progress.mu.Unlock()
	for _, s := range v.sealed {
		if s.built == nil {
			n++
		}
	}
	return n
}

// pause waits for d; not at all with Options.Manual, where the owner decides when things happen. ErrClosed when the ledger is
// being closed.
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

// rate is how many bytes a merge may write in a second at present; 0 is no bound.
func (c *compactor) rate() float64 {
	if c.l.opts.CompactBytesPerSecond <= 0 {
		return 0
	}
	return float64(c.l.opts.CompactBytesPerSecond) * (1 + float64(len(c.l.peek().tables)/doubleRateEvery))
}

// pacedWriter writes the file of a merge at a bounded rate, and syncs it now and then.
type pacedWriter struct {
	ledger   *Ledger
	to       vfs.Appender
	limit    quota.Bandwidth
	unsynced int
}

// Write waits before it writes, so that the merge reads on in the time that its bytes are given. Time that it does not use is
// lost: it never catches up with a burst.
func (p *pacedWriter) Write(b []byte) (int, error) {
	now := p.ledger.opts.Now()
	p.limit.BytesPerSecond = p.ledger.compactor.rate()
	if wait := p.limit.Wait(now); wait > time.Millisecond {
		if err := p.ledger.pause(wait); err != nil {
			return 0, err
		}
	}
	p.limit.Take(now, int64(len(b)))
	n, err := p.to.Write(b)
	if err != nil {
		return n, err
	}
	if p.unsynced += n; p.unsynced >= compactSyncBytes {
		p.unsynced = 0
		err = p.to.File.Sync()
	}
	return n, err
}
