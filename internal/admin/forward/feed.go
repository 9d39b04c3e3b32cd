package forward

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"time"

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

// A line is an encoded event.
type line struct {
	text     []byte // ends with a newline
	position string
	time     time.Time // of the entry
}

// weight returns the line's share of maxQueuedBytes.
func (l line) weight() int64 { return min(int64(len(l.text)), maxQueuedBytes) }

// An event is what the receiver gets. A Row has neither the name nor the salt of a subject, which
// would outlive an erasure at the receiver.
type event struct {
	ID string `json:"id"`
	history.Row
	Completeness string `json:"completeness"`
}

// feedOptions selects the events of a feed.
type feedOptions struct {
	history.Options
	after       string
	isSigned    bool // the client accepts signed answers, so an erasure may rest on one
	interrupted func(error)

	// isCredentialReplaced reports whether the client has another access key or certificate than the one
	// whose prefixes were checked.
	isCredentialReplaced func() bool
}

// errCredentialReplaced ends a feed, so that the next one checks the prefixes of the new credential.
var errCredentialReplaced = errors.New("the credential was replaced")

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
	var buffer bytes.Buffer
	encoder := json.NewEncoder(&buffer)
	encoder.SetEscapeHTML(false)

	queueRow := func(id string, row history.Row, isSigned bool) error {
		// With fewer prefixes, this line would move the position past lines that the watch has omitted.
		if o.isCredentialReplaced() {
			return errCredentialReplaced
		}

		buffer.Reset()
		if err := encoder.Encode(&event{ID: id, Row: row, Completeness: completenessOf(isSigned)}); err != nil {
			return err
		}
		return f.queue(ctx, line{text: bytes.Clone(buffer.Bytes()), position: id, time: row.Time})
	}
	queueErasure := func(e client.Erasure) error { return queueRow(e.Position, history.ErasureRow(e), o.isSigned) }

	options := client.WatchOptions{
		After:       o.after,
		Prefix:      o.Prefix,
		Erased:      queueErasure,
		Expired:     queueErasure,
		Interrupted: o.interrupted,
	}
	for e, err := range c.Watch(ctx, options) {
		if err != nil {
			return err
		}
		if o.IsInternal(e) {
			continue
		}

		row, err := o.EntryRow(e)
		if err != nil {
			return err
		}
		if err := queueRow(e.Position(), row, e.Proven.Signed); err != nil {
			return err
		}
	}
	return context.Canceled // A watch without Until ends only with an error, or with its context.
}

func completenessOf(isSigned bool) string {
	if isSigned {
		return "signed"
	}
	return "proven"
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
