package gateway

import (
	"context"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// maxNameDelay limits the wait between two requests for the name of the access key.
const maxNameDelay = 10 * time.Second

// PinKeyName confines the writes of c to the name of its access key, and waits briefly for the ledger
// to report that name. Serve does not wait, so call it before announcing the gateway. A rotation
// that follows immediately then finds the name known.
func PinKeyName(ctx context.Context, c *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return c.PinKeyName(ctx)
}

// pinKeyName pins the name immediately, and asks for it in the background until the ledger reports it,
// because a rotation can invalidate the access key before any call.
func (s *server) pinKeyName(ctx context.Context) (stop func()) {
	noWait, cancel := context.WithCancel(ctx)
	cancel()
	if s.client.PinKeyName(noWait) == nil {
		return func() {}
	}
	ctx, cancel = context.WithCancel(ctx)
	var learning sync.WaitGroup
	learning.Go(func() { s.learnKeyName(ctx) })
	return func() {
		cancel()
		learning.Wait()
	}
}

func (s *server) learnKeyName(ctx context.Context) {
	for delay := time.Second; ; delay = min(2*delay, maxNameDelay) {
		err := PinKeyName(ctx, s.client)
		if err == nil || ctx.Err() != nil {
			return
		}
		s.opts.Logger.Warn("cannot learn the name of the access key; retrying", "error", err)
		select {
		case <-ctx.Done():
			return
		case <-time.After(delay):
		}
	}
}
