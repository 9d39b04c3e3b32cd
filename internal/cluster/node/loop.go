package node

import (
	"runtime"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
)

// progress is what the log writer and the apply loop have done since the raft loop last looked.
type progress struct {
	mu        sync.Mutex
	persisted uint64
	applied   uint64
	wants     []ledger.WantKey // applied
}

// report adds to the progress and wakes the raft loop.
func (n *Node) report(persisted, applied uint64, wants []ledger.WantKey) {
	p := &n.progress
	p.mu.Lock()
	p.persisted = max(p.persisted, persisted)
	p.applied = max(p.applied, applied)
	p.wants = append(p.wants, wants...)
	p.mu.Unlock()
	wake(n.wake)
}

// ledgerChanged is the ledger's notification: there may be something to propose, and entries that the log
// need not keep.
func (n *Node) ledgerChanged() {
	n.roots.due.Store(true)
	wake(n.wake)
	n.tier.Wake()
}

// runLoop is the raft loop, the one owner of the core.
func (n *Node) runLoop() {
	defer n.goroutines.Done()
	ticker := time.NewTicker(n.opts.Heartbeat)
	defer ticker.Stop()
	for {
		if _, err := n.pulses.raft.step(n.Turn); err != nil {
			return
		}
		select {
		case <-n.stop:
			return
		case <-n.failed:
			return
		case <-ticker.C:
			if _, err := n.pulses.raft.step(func() (bool, error) { return true, n.Tick() }); err != nil {
				return
			}
		case <-n.wake:
			// Whoever is ready to write gets to queue it first, and one batch takes them all. When nobody is, this
			// costs nothing.
			runtime.Gosched()
		}
	}
}

// tickCore ticks the core. For an eager founder that has seen no election, each of the first ticks lasts an election timeout. All
// that comes of it is a pre-vote, which disturbs nobody.
func (n *Node) tickCore() error {
	if n.failover.Passive() {
		return n.core.TickPassive()
	}
	if n.opts.Eager && n.ticks < uint64(n.opts.ElectionTicks) && n.core.Status().Term == 0 {
		for range n.opts.ElectionMaxTicks {
			if err := n.core.Tick(); err != nil {
				return err
			}
		}
	}
	return n.core.Tick()
}

// Tick tells the node that one heartbeat interval went by. What comes of it is done by the next Turn.
func (n *Node) Tick() error {
	if err := n.Err(); err != nil {
		return err
	}
	if n.restoring.Load() {
		return nil
	}
	n.ticks++
	now := n.tickTime()
	if err := n.tickCore(); err != nil {
		n.fail(err)
		return err
	}
	if known := n.core.SoftState(); known.Leader != 0 {
		n.leaderAt = n.ticks
	}
	n.tickKeys(n.core.SoftState())
	n.publishStatus()
	n.tickFailover()
	n.introduce()
	n.tickRoster(now)
	n.surveyClocks()
	n.logClocks(now)
	n.tellOutlook()
	n.tellPutBack()
	n.tellPublished()
	n.tellSpace()
	n.updateShortages()
	if n.isStuck() {
		n.copier.WakeFetch()
	}
	n.yield()
	n.tickRegions(now)
	n.tickChanges()
	n.tickHold()
	n.roots.due.Store(true)
	wake(n.upkeep)
	wake(n.writer.poke) // which notes how far the log is committed
	n.waiters.expire(now)
	n.expireForwards(now)
	n.expireArrivals(now)
	n.expireParked(now)
	n.expireReads(now)
	n.sendAnswers()
	return nil
}
