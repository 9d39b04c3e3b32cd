package gateway

import (
	"context"
	"time"
)

// The defaults of Options.
const (
	DefaultMaxCalls    = 256
	DefaultCallTimeout = 20 * time.Second
)

// MaxNodeResponseBytes is the client.Options.MaxResponseBytes that the memory bound assumes. It admits a
// node's page of 8 MiB that ends with a value of maxValueBytes.
const MaxNodeResponseBytes = 15 << 20

const (
	maxRequestBytes = 1 << 20
	maxItems        = 1000    // transfers, operations, keys or entries of a call
	maxValueBytes   = 4 << 20 // of a listed value, and of all values of a get
	maxPageBytes    = 1 << 20 // unless the page has only one entry
	defaultLimit    = 100
)

// A call needs one of largeTurns if it reads a list or exceeds one of these sizes. Payments and small
// gets therefore never wait for a scan.
const (
	largeTurns        = 3
	smallRequestBytes = 8 << 10
	smallGetKeys      = 16
	smallGetBytes     = 64 << 10
)

// A turn permits one call to hold much memory. It lasts until the response is sent.
type turn struct {
	taken  chan struct{} // shared by all calls
	isHeld bool
}

// acquire waits for the turn, unless the call already holds it.
func (t *turn) acquire(ctx context.Context) error {
	if t.isHeld {
		return nil
	}
	select {
	case t.taken <- struct{}{}:
		t.isHeld = true
		return nil
	case <-ctx.Done():
		return overloaded("the call has timed out while it waited for other large calls; repeat it")
	}
}

func (t *turn) release() {
	if t.isHeld {
		<-t.taken
	}
}

func checkCount(field string, count int) error {
	if count < 1 || count > maxItems {
		return badRequest("%s must have from 1 to %d elements", field, maxItems)
	}
	return nil
}
