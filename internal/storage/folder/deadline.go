package folder

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/watchdog"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

const (
	// folderTimeout and folderBytesPerSecond give an operation its deadline.
	folderTimeout        = 30 * time.Second
	folderBytesPerSecond = 256 << 10
	// cancelGrace is how long a canceled operation may take to clean up before it is abandoned.
	cancelGrace = time.Second
)

var errHung = fmt.Errorf("the folder does not respond; check its mount: %w", context.DeadlineExceeded)

// An operation describes a call for its deadline and its errors.
type operation struct {
	name, key string
	bytes     int64 // to transfer
}

// runBounded calls do and waits until it returns, its deadline passes or ctx is done. The context of
// do ends when it is abandoned. If do succeeds after that, its result is passed to discard, which
// may be nil.
func runBounded[T any](ctx context.Context, w *watchdog.Watchdog, op operation, do func(context.Context) (T, error), discard func(T)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, folderTimeout+time.Duration(op.bytes/folderBytesPerSecond)*time.Second)
	defer cancel()
	value, err := watchdog.Run(ctx, w, cancelGrace, func() (T, error) { return do(ctx) }, discard)
	switch {
	case err == watchdog.ErrAbandoned && ctx.Err() == context.Canceled:
		err = objstore.ContextError(op.name, op.key, ctx.Err())
	case err == watchdog.ErrAbandoned, err == watchdog.ErrFull:
		err = objstore.ContextError(op.name, op.key, errHung)
	}
	return value, err
}

// maxReadBytes limits one read of a watchedBody, and thus its buffer.
const maxReadBytes = 1 << 20

// A watchedBody bounds each read of an object.
type watchedBody struct {
	ctx      context.Context
	watchdog *watchdog.Watchdog
	key      string
	body     io.ReadCloser
	buf      []byte // an abandoned read must not write to the caller's memory
	err      error  // once set, body may still be in use
}

func (b *watchedBody) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	if size := min(len(p), maxReadBytes); len(b.buf) < size {
		b.buf = make([]byte, size)
	}
	buf := b.buf[:min(len(p), len(b.buf))]
	n, err := runBounded(b.ctx, b.watchdog, operation{"get", b.key, int64(len(buf))},
		func(context.Context) (int, error) { return b.body.Read(buf) }, nil)
	b.err = err
	return copy(p, buf[:n]), err
}

func (b *watchedBody) Close() error {
	// The file must be closed even if too many operations are abandoned, and after ctx is done.
	closed := make(chan error, 1)
	go func() { closed <- b.body.Close() }()
	select {
	case err := <-closed:
		return err
	case <-time.After(cancelGrace):
		return nil // nothing was written, so nothing is lost
	}
}
