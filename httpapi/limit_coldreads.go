package httpapi

import (
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/ledger"
)

// The ledger reads evicted segments through one pool of requests to the object store, and does not know
// for whom it reads. The API therefore shares that pool. While the pool is full, each caller's further
// reads that may need it wait here, so that the pool's own queue stays short for the other callers.
// A read or write of local or cached keys never waits here, because a stalled store must not stop it.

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

// admitVersion waits until the caller may read a version of key. Any but the newest can be evicted.
func (c *call) admitVersion(key []byte, sel ledger.Selector) error {
	if sel.Kind != ledger.Newest {
		return c.admitColdRead()
	}
	return c.admitLookup(key)
}

// admitConditions waits until the caller may look up the keys on which cmd depends.
func (c *call) admitConditions(cmd *ledger.Command) error {
	if _, isBusy := c.busyStore(); !isBusy {
		return nil
	}
	var keys [][]byte
	for i := range cmd.Ops {
		if cmd.Ops[i].DependsOnKey() {
			keys = append(keys, cmd.Ops[i].Key)
		}
	}
	for _, check := range cmd.Checks {
		keys = append(keys, check.Key)
	}
	if err := c.admitLookup(keys...); err != nil {
		return err
	}
	return c.auth.reauthorize() // The caller may have lost access during the wait.
}

// admitRoute waits until the caller may use a route that can reach an evicted segment whatever it is
// asked. The routes that name keys wait only if those keys need the store.
func (c *call) admitRoute() error {
	switch c.req.route.class {
	case classHistory, classRange, classEntries, classQuery, classRangeProof, classEvidence:
		return c.admitColdRead()
	}
	return nil
}

// admitColdRead waits until the caller may start a read that can reach any segment.
func (c *call) admitColdRead() error {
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
	return overloaded("too many of your reads are waiting for the object store, so nothing was done; send fewer at a time")
}

// release frees the slot, if any. A response does so when it starts, because its client may be slow.
func (s *coldReadSlot) release() {
	if s.isHeld {
		s.isHeld = false
		s.slots.Release(s.req.origin, 1)
	}
}
