package httpapi

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
)

// The ledger reads evicted segments through one pool of requests to the object store. While the pool is
// full, each caller's further requests wait for a slot here, so that the pool's own queue stays short for
// the other callers.
//
// A read route gets a backend that passes the request's coldGate just before each request to the store.
// No handler therefore has to predict whether it needs the store, or to check whether its client is still
// there (see lease.watchClient). A write route gets the plain backend, because nothing may cancel
// a write.

// coldReadsPerCaller is seven eighths of the default of objstore.RangesOptions.InFlight.
const coldReadsPerCaller = 56

// A coldGate is the quota.Gate of a request, and holds its permission to read from a busy store.
type coldGate struct {
	slots *quota.Slots
	req   *requestInfo
	store ColdStore // nil while the node is closed

	mu          sync.Mutex // guards the fields below; held during a wait, which concurrent reads share
	isHeld      bool
	hasRead     bool  // the request has reached the store
	isExempt    bool  // the response has outlasted a wait, and continues without a slot
	isSuspended bool  // see suspend
	mustUnwind  bool  // see readReserved
	failure     error // of a wait; a read that ignores an error must not wait a second time
}

// errMustUnwind ends a read that holds memory and would have to wait. See readReserved.
var errMustUnwind = errors.New("the read must release its memory before it waits for the object store")

// A gatedBackend is a backend for the reads of one call. It is pooled with the call.
type gatedBackend struct {
	plain, gated *Backend
	gatedKeys    *subject.Keys // nil until a read needs them
}

// backendFor returns the backend for the handler of rt.
func (c *call) backendFor(rt *route, plain *Backend) *Backend {
	if plain.WithGate == nil || rt.writes {
		return plain
	}
	if c.cached.plain != plain {
		gated := *plain
		gated.View = plain.WithGate(&c.usage.coldGate)
		c.cached = gatedBackend{plain: plain, gated: &gated}
	}
	return c.cached.gated
}

// gatedSubjectKeys is like subjectKeys for the call's backend. If that has a gate, so do the lookups of
// the subjects' statuses.
func (c *call) gatedSubjectKeys() (*subject.Keys, error) {
	keys, err := c.backend.subjectKeys()
	isGated := c.backend != c.plain
	if err != nil || !isGated {
		return keys, err
	}
	if c.cached.gatedKeys == nil {
		c.cached.gatedKeys = keys.WithStatuses(c.backend.Reads)
	}
	return c.cached.gatedKeys, nil
}

// Context implements quota.Gate.
func (g *coldGate) Context() context.Context { return g.req.clientContext() }

// Admit implements quota.Gate.
func (g *coldGate) Admit() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.hasRead {
		g.req.beginWait()
	}
	g.hasRead = true

	err := g.acquireIfBusy()
	// This follows the wait, during which the client can leave too.
	if g.Context().Err() != nil {
		return errClientClosed
	}
	return err
}

// admitWrite is like Admit for a write, which proceeds without its client unless it has to wait.
func (g *coldGate) admitWrite() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.acquireIfBusy()
}

// isBusy reports whether the request needs a slot to read from the store. It also does while earlier
// requests of its caller wait, which it would otherwise overtake.
func (g *coldGate) isBusy() bool {
	return g.store != nil && (g.store.IsStoreBusy() || g.slots.IsWaiting(g.req.origin.Caller))
}

// acquireIfBusy waits for a slot if the request needs one. The caller must hold mu.
func (g *coldGate) acquireIfBusy() error {
	if g.failure != nil || g.isHeld || g.isExempt || g.isSuspended || !g.isBusy() {
		return g.failure
	}
	if g.mustUnwind {
		g.isHeld = g.slots.TryAcquire(g.req.origin, 1)
		if !g.isHeld {
			return errMustUnwind
		}
		return nil
	}

	wait, cancel := g.req.waitContext()
	defer cancel()
	if g.slots.Acquire(wait, g.req.origin, 1) == nil {
		g.isHeld = true
		return nil
	}
	g.failure = g.req.Context().Err()
	// A response that has started cannot report the timeout, and its client would lose what it has received.
	g.isExempt = g.failure == nil && g.req.lease.responding.Load()
	if g.failure == nil && !g.isExempt {
		g.failure = overloaded("too many of your reads are waiting for the object store, so nothing was done; send fewer at a time")
	}
	return g.failure
}

// release frees the slot, if any. A response does so before it sends data, because its client may be slow.
func (g *coldGate) release() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mustUnwind = false // A response that has started cannot be built again.
	g.freeSlot()
}

// suspend frees the slot, if any, and keeps the request from taking another until resume is called.
// Its concurrent reads end their current step without one.
func (g *coldGate) suspend() (resume func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.isSuspended = true
	g.freeSlot()

	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.isSuspended = false
	}
}

// freeSlot returns the slot, if any, to the pool. The caller must hold mu.
func (g *coldGate) freeSlot() {
	if g.isHeld {
		g.isHeld = false
		g.slots.Release(g.req.origin, 1)
	}
}

func (g *coldGate) setMustUnwind(must bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mustUnwind = must
}

// readReserved reserves n bytes until the call ends, and calls read. A few dozen such requests would
// take all memory from the caller's local reads while they waited for its share. If read has to wait, it
// therefore fails, and is called again after a wait without the memory.
func (c *call) readReserved(n int, read func() error) error {
	if err := c.usage.reserveMemory(n); err != nil {
		return err
	}
	gate := &c.usage.coldGate
	gate.setMustUnwind(true)
	err := read()
	gate.setMustUnwind(false)
	if !errors.Is(err, errMustUnwind) {
		return err
	}

	c.usage.claim.Shrink(int64(n))
	if err := gate.Admit(); err != nil {
		return err
	}
	if err := c.usage.reserveMemory(n); err != nil {
		return err
	}
	return read()
}

// admitConditions waits until the caller may look up the keys on which cmd depends. The node makes those
// lookups for many callers together, so they pass no gate.
func (c *call) admitConditions(cmd *ledger.Command) error {
	gate := &c.usage.coldGate
	if !gate.isBusy() {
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
	if !slices.ContainsFunc(keys, gate.store.NeedsStore) {
		return nil
	}

	if err := gate.admitWrite(); err != nil {
		return err
	}
	return c.auth.reauthorize() // The caller may have lost access during the wait.
}
