package ledger

import (
	"fmt"
	"sync"

	"github.com/scribe-ledger/scribe/merkle"
)

// maxPendingChecks limits the roots awaiting agreement. The oldest are dropped, because a later
// root covers them.
const maxPendingChecks = 64

// rootChecks holds this replica's roots at the sizes that members compare.
type rootChecks struct {
	next uint64 // next size to check; owned by the apply loop

	mu      sync.Mutex
	pending []RootCheck // by ascending size; guarded by mu
}

// reset discards the pending roots and schedules the first check after size.
func (c *rootChecks) reset(size, every uint64) {
	c.next = (size/every + 1) * every
	c.mu.Lock()
	c.pending = nil
	c.mu.Unlock()
}

// captureRoots saves the root at each check size that the ledger has reached.
func (a *applier) captureRoots() error {
	c := &a.l.checks
	for a.next >= c.next {
		root, err := a.l.tree.Load().RootAt(c.next, a.l)
		if err != nil {
			return err
		}
		c.mu.Lock()
		if len(c.pending) == maxPendingChecks {
			c.pending = append(c.pending[:0], c.pending[1:]...)
		}
		c.pending = append(c.pending, RootCheck{Size: c.next, Root: root})
		c.mu.Unlock()
		c.next += a.l.opts.CheckEvery
	}
	return nil
}

// applyCheck compares an agreed root with the local one. All replicas have applied the same
// commands at this point, so a replica with fewer entries has also diverged.
func (a *applier) applyCheck(agreed RootCheck) error {
	what := fmt.Sprintf("the ledger's first %d entries", agreed.Size)
	if agreed.Size > a.next {
		return &DivergedError{What: what, Detail: fmt.Sprintf("this replica has only %d entries", a.next)}
	}
	var own merkle.Hash
	err := a.retryColdReads(func() (err error) { // the leaves may be those of a thin segment
		own, err = a.l.tree.Load().RootAt(agreed.Size, a.l)
		return err
	})
	if err != nil {
		return err
	}
	if own != agreed.Root {
		return &DivergedError{What: what, Detail: fmt.Sprintf("agreed root %v, local root %v", agreed.Root, own)}
	}
	c := &a.l.checks
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.pending) > 0 && c.pending[0].Size <= agreed.Size {
		c.pending = c.pending[1:]
	}
	return nil
}

// PendingChecks returns the local roots at multiples of CheckEvery that have not been agreed on
// yet, by ascending size. It returns at most the newest 64.
func (l *Ledger) PendingChecks() []RootCheck {
	c := &l.checks
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]RootCheck(nil), c.pending...)
}
