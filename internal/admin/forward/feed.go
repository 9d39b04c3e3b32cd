package forward

import (
	"context"
	"runtime/debug"

	"golang.org/x/sync/semaphore"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/history"
)

// A feed reads at most this far ahead of the receiver, whatever the backlog. One larger line is
// queued alone.
const (
	maxQueuedLines = 4 * maxBatchLines
	maxQueuedBytes = 4 * maxBatchBytes
)

// feedOptions selects the events of a feed.
type feedOptions struct {
	history.Options
	own         history.OwnRecords
	after       string
	isSigned    bool // the client accepts signed answers, so an erasure may rest on one
	interrupted func(error)
	connected   func(context.Context) error
}

// A feed turns one watch into lines, in a goroutine of its own.
type feed struct {
	lines chan line     // is closed when the watch has ended
	ended chan struct{} // is closed before lines
	err   error         // why the watch has ended; valid once ended is closed

	space  *semaphore.Weighted // for the lines that have not been released
	cancel context.CancelFunc
}

func startFeed(ctx context.Context, c *client.Client, o feedOptions) *feed {
	f := &feed{
		lines: make(chan line, maxQueuedLines),
		ended: make(chan struct{}),
		space: semaphore.NewWeighted(maxQueuedBytes),
	}
	ctx, f.cancel = context.WithCancel(ctx)

	go func() {
		f.err = f.watch(ctx, c, o)
		close(f.ended)
		close(f.lines)
	}()
	return f
}

// watch queues lines until it fails. It never returns nil.
func (f *feed) watch(ctx context.Context, c *client.Client, o feedOptions) error {
	queueErasure := func(e client.Erasure) error {
		return f.queueEvent(ctx, newEvent(e.Position, history.ErasureRow(e), o.isSigned))
	}

	options := client.WatchOptions{
		After:       o.after,
		Prefix:      o.Prefix,
		Erased:      queueErasure,
		Expired:     queueErasure,
		Interrupted: o.interrupted,
		Connected:   func() error { return o.connected(ctx) },
	}
	for e, err := range c.Watch(ctx, options) {
		if err != nil {
			return err
		}
		if o.IsInternal(e, o.own) {
			continue
		}

		queueEntry := f.queueEntry
		if len(e.Value) >= maxQueuedBytes {
			queueEntry = f.queueLargeEntry
		}
		if err := queueEntry(ctx, e, &o.Options); err != nil {
			return err
		}
	}
	return context.Canceled // A watch without Until ends only with an error, or with its context.
}

func (f *feed) queueEntry(ctx context.Context, e *client.Entry, o *history.Options) error {
	row, err := o.EntryRow(e)
	if err != nil {
		return err
	}
	return f.queueEvent(ctx, newEvent(e.Position(), row, e.Proven.Signed))
}

// queueLargeEntry is like queueEntry, but returns only when the queue is empty, so that the copies of two
// large values are never in memory together. Decoding and encoding each leave copies, which the collector
// would by itself free only when the heap has doubled.
func (f *feed) queueLargeEntry(ctx context.Context, e *client.Entry, o *history.Options) error {
	debug.FreeOSMemory()
	if err := f.queueEntry(ctx, e, o); err != nil {
		return err
	}

	if err := f.space.Acquire(ctx, maxQueuedBytes); err != nil {
		return err
	}
	f.space.Release(maxQueuedBytes)

	debug.FreeOSMemory()
	return nil
}

func (f *feed) queueEvent(ctx context.Context, e event) error {
	l, err := encodeLine(e)
	if err != nil {
		return err
	}
	return f.queue(ctx, l)
}

// queue waits until there is space for l, and adds it to the queue.
func (f *feed) queue(ctx context.Context, l line) error {
	if err := f.space.Acquire(ctx, l.weight()); err != nil {
		return err
	}

	select {
	case f.lines <- l:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// release frees the space of lines that the receiver has accepted.
func (f *feed) release(lines []line) {
	var weight int64
	for _, l := range lines {
		weight += l.weight()
	}
	f.space.Release(weight)
}

// failure returns the error with which the watch has ended, or nil if it continues.
func (f *feed) failure() error {
	select {
	case <-f.ended:
		return f.err
	default:
		return nil
	}
}

// stop ends the watch, and waits for its goroutine.
func (f *feed) stop() {
	f.cancel()
	<-f.ended
}
