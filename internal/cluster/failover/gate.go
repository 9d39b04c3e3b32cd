package failover

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// wakeCheckTimeout is how long writes on a node that has just woken wait for unresponsive
	// members.
	wakeCheckTimeout = 2 * time.Second
	// longestTick is the gap between ticks after which a node is considered to have slept. A
	// failover may have happened meanwhile.
	longestTick = time.Second
	// firstLeaseTimeout is how long writes on a new leader wait for its first lease.
	firstLeaseTimeout = time.Second
)

// gate decides whether a leader may accept writes. It is written under Agent.mu. The atomic fields
// are read without the lock, and their times are relative to opened.
type gate struct {
	opened  time.Time
	woken   time.Time // the first tick, or the first after a process pause
	elected time.Time // the first tick as leader; zero if not leading

	ticked   atomic.Int64
	followed atomic.Int64 // the last tick at which this node was not the leader
	asked    atomic.Bool  // the other regions were queried since woken
	resumed  atomic.Bool  // woken is the end of a pause, not the first tick
	leased   atomic.Int64 // lease expiry; 0 if no lease is required
}

func (g *gate) since(now time.Time) int64 { return int64(now.Sub(g.opened)) }

func (g *gate) hasSlept(now time.Time) bool { return g.since(now)-g.ticked.Load() > int64(longestTick) }

// isResuming reports whether the process was paused, and has not queried the other regions since. It
// reads the fields in the reverse of the order in which tick writes them.
func (g *gate) isResuming(now time.Time) bool {
	return (g.ticked.Load() != 0 && g.hasSlept(now)) || (!g.asked.Load() && g.resumed.Load())
}

func (g *gate) tick(now time.Time, leads bool) {
	if g.woken.IsZero() || g.hasSlept(now) {
		g.resumed.Store(!g.woken.IsZero())
		g.woken = now
		g.asked.Store(false)
		g.followed.Store(g.since(now))
	}
	g.ticked.Store(g.since(now))
	if !leads {
		g.elected = time.Time{}
		g.followed.Store(g.since(now))
	} else if g.elected.IsZero() {
		g.elected = now
	}
}

// updateGate updates the gate from the replies so far. A lease must be granted by at least half of
// the electorate, so that the remaining members cannot form a majority.
func (a *Agent) updateGate() {
	g, now, all := &a.gate, a.host.Now(), true
	var grants []time.Time
	for _, m := range a.members.electorate() {
		c := a.contacts[contactKey{node: m.Member}]
		if m.NodeID == a.host.Identity.NodeID {
			c = &contact{ended: now, granted: now}
		} else if c == nil {
			c = new(contact)
		}
		all, grants = all && !c.ended.Before(g.woken), append(grants, c.granted)
	}
	if all || now.Sub(g.woken) >= wakeCheckTimeout {
		g.asked.Store(true)
	}
	slices.SortFunc(grants, time.Time.Compare)
	if len(grants) > 0 {
		g.leased.Store(g.since(grants[len(grants)/2].Add(a.opts.FenceAfter)))
	} else {
		g.leased.Store(0)
	}
}

// Admit reports whether writes on a leader must wait. It returns the reason if they must be
// rejected instead. It takes no lock.
func (a *Agent) Admit() (wait bool, refusal *nodeapi.Unavailable) {
	st := a.host.Status()
	if st.Role != raft.Leader {
		return false, nil
	}
	if a.mayBeRecovered.Load() || (a.isStarting.Load() && canBeFenced(st.Members)) {
		return true, nil
	}
	if a.isAwaitingOwnerRecord() {
		return true, nil
	}
	if !spansRegions(st.Members) {
		return false, nil
	}
	g, now := &a.gate, a.host.Now()
	switch {
	case a.Halted() || !g.asked.Load() || g.hasSlept(now):
		return true, nil
	case !a.isLeaseExpired():
		return false, nil
	case g.since(now)-g.followed.Load() < int64(firstLeaseTimeout):
		return true, nil
	}
	return false, &nodeapi.Unavailable{Reason: nodeapi.NotReady, Cause: condition.LeaseExpired,
		Detail: fmt.Sprintf("too few members in other regions have confirmed this "+
			"leader within %s (regions.fence_after), so the ledger may have failed over", a.opts.FenceAfter)}
}

// Unleased reports whether this node leads without a required lease, or has heard of a recovery
// that may have ended its cluster. It must then confirm no reads or signed timestamps, because
// another cluster may have newer data.
func (a *Agent) Unleased() bool {
	if a.mayBeRecovered.Load() {
		return true
	}
	if !a.isLeaseExpired() {
		return false
	}
	st := a.host.Status()
	return st.Role == raft.Leader && spansRegions(st.Members)
}

func (a *Agent) isLeaseExpired() bool {
	return a.opts.FenceAfter > 0 && a.gate.leased.Load() != 0 && a.gate.since(a.host.Now()) >= a.gate.leased.Load()
}

// Withheld returns the error to report instead of a committed write's receipt, or nil if the write
// may be acknowledged. A write that was admitted before a pause may commit after a failover.
func (a *Agent) Withheld() error {
	if err := a.WithheldByRecovery(); err != nil {
		return err
	}
	if a.Halted() || (a.regional.Load() && (a.isLeaseExpired() || a.gate.isResuming(a.host.Now()))) {
		return &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: "the ledger may have failed over before the write was confirmed"}
	}
	return nil
}

// WithheldByRecovery is the part of Withheld that also applies to a write that a follower has
// forwarded, because its leader may not have heard of the recovery yet.
func (a *Agent) WithheldByRecovery() error {
	if !a.mayBeRecovered.Load() {
		return nil
	}
	return &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
		Detail: "the ledger may have been recovered without this node before the write was confirmed"}
}
