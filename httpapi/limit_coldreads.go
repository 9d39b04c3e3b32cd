package httpapi

import (
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/quota"
)

// The ledger reads evicted segments through one pool of requests to the object store, and does not know
// for whom it reads. The API therefore shares that pool. While the pool is full, each caller's further
// reads that may need it wait here, so that the pool's own queue stays short for the other callers.
// Writes and reads of local or cached keys never wait here, because a stalled store must not stop them.

// coldReadsPerCaller is seven eighths of the default of objstore.RangesOptions.InFlight.
const coldReadsPerCaller = 56

// A coldReader is a backend that reads evicted segments. Its methods are those of ledger.Ledger.
type coldReader interface {
	IsStoreBusy() bool
	NeedsStore(key []byte) bool
}

// A coldReadSlot is a request's permission to read from a busy store.
type coldReadSlot struct {
	slots  *quota.Slots
	req    *requestInfo
	isHeld bool
}

// admitLookup waits until the caller may look up keys.
func (c *call) admitLookup(keys ...[]byte) error {
	store, isBusy := c.busyStore()
	if !isBusy || c.usage.coldRead.isHeld || !slices.ContainsFunc(keys, store.NeedsStore) {
		return nil
	}
	return c.usage.coldRead.acquire()
}

// admitColdScan waits until the caller may start a scan. Any scan can reach an evicted segment.
func (c *call) admitColdScan() error {
	if _, isBusy := c.busyStore(); !isBusy {
		return nil
	}
	return c.usage.coldRead.acquire()
}

// busyStore reports whether the request needs a slot to read from the store. It also does while earlier
// requests of its caller wait, which it would otherwise overtake.
func (c *call) busyStore() (store coldReader, isBusy bool) {
	store, ok := c.backend.(coldReader)
	return store, ok && (store.IsStoreBusy() || c.usage.coldRead.slots.IsWaiting(c.req.origin.Caller))
}

func (s *coldReadSlot) acquire() error {
	if s.isHeld {
		return nil
	}
	wait, cancel := s.req.waitContext()
	defer cancel()
	if s.slots.Acquire(wait, s.req.origin, 1) == nil {
		s.isHeld = true
		return nil
	}
	if err := s.req.Context().Err(); err != nil {
		return err
	}
	return overloaded("too many of your reads are waiting for the object store; send fewer at a time")
}

// release frees the slot, if any. A response does so when it starts, because its client may be slow.
func (s *coldReadSlot) release() {
	if s.isHeld {
		s.isHeld = false
		s.slots.Release(s.req.origin, 1)
	}
}
