package failover

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// askPatience is how long the writes at a node that has woken wait for members that do not answer.
	askPatience = 2 * time.Second
	// longestTick is the pause between ticks after which a node counts as woken: a fail-over may have happened meanwhile.
	longestTick = time.Second
	// leasePatience is how long the writes at a new leader wait for its first lease.
	leasePatience = time.Second
)

// gate says whether a leader may take writes. It is written under Agent.mu; the atomic fields are read without it, and count from opened.
type gate struct {
	opened  time.Time
	woken   time.Time // the first tick, or the first after the process stood still
	elected time.Time // the first tick as the leader; zero on others

	ticked   atomic.Int64
	followed atomic.Int64 // the last tick in which this node did not lead
	asked    atomic.Bool  // the other regions were asked since woken
	leased   atomic.Int64 // the end of the lease
}

func (g *gate) since(now time.Time) int64 { return int64(now.Sub(g.opened)) }

func (g *gate) slept(now time.Time) bool { return g.since(now)-g.ticked.Load() > int64(longestTick) }

func (g *gate) tick(now time.Time, leads bool) {
	if g.woken.IsZero() || g.slept(now) {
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

// updateGate goes by the replies so far. A lease takes half of the electorate, since the rest is no majority.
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
	if all || now.Sub(g.woken) >= askPatience {
		g.asked.Store(true)
	}
	if slices.SortFunc(grants, time.Time.Compare); len(grants) > 0 {
		g.leased.Store(g.since(grants[len(grants)/2].Add(a.opts.FenceAfter)))
	} else {
		g.leased.Store(0)
	}
}

// Admit says whether the writes at a leader have to wait, or why they are refused. It takes no lock.
func (a *Agent) Admit() (wait bool, refusal *nodeapi.Unavailable) {
	if st := a.host.Status(); st.Role != raft.Leader || !spansRegions(st.Members) {
		return false, nil
	}
	g, now := &a.gate, a.host.Now()
	switch {
	case a.Halted() || !g.asked.Load() || g.slept(now):
		return true, nil
	case !a.leaseOver():
		return false, nil
	case g.since(now)-g.followed.Load() < int64(leasePatience):
		return true, nil
	}
	return false, &nodeapi.Unavailable{Reason: nodeapi.NotReady, Cause: condition.LeaseExpired,
		Detail: fmt.Sprintf("too few members in other regions have confirmed this "+
			"leader within %s (regions.fence_after), so the ledger may have failed over", a.opts.FenceAfter)}
}

// Unleased says that this node leads without the lease that it needs. It must confirm no read, and so no signed time: another cluster may
// have newer versions.
func (a *Agent) Unleased() bool {
	return a.regional.Load() && a.leaseOver() && a.host.Status().Role == raft.Leader
}

func (a *Agent) leaseOver() bool {
	return a.opts.FenceAfter > 0 && a.gate.leased.Load() != 0 && a.gate.since(a.host.Now()) >= a.gate.leased.Load()
}

// Withheld returns what the caller of a committed write is told in place of its receipt; nil when it may be acknowledged.
func (a *Agent) Withheld() error {
	if a.Halted() || a.regional.Load() && a.leaseOver() {
		return &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: "the ledger may have failed over before the write was confirmed"}
	}
	return nil
}
