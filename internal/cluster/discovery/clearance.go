package discovery

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
)

// A Clearance is the result of an empty node's inspection of its object store. The zero value lets
// the node bootstrap an empty ledger.
type Clearance struct {
	// Veto, if set, is why the node must not bootstrap (bootstrap.Evaluate). It may still join.
	Veto string
	// Restores is the hex SHA-256 of the publication that the node would restore, or empty.
	Restores string
}

// SetClearance replaces the node's clearance. It has no effect on a promise.
func (c *Core) SetClearance(to Clearance) {
	if c.self.Restores != to.Restores {
		c.expediteCalls()
	}
	c.veto, c.self.Restores = to.Veto, to.Restores
}

// storeBlocker returns the veto, if it applies. The veto does not apply to a node that only joins
// while the initial members restore an archive, because that archive is expected in its store.
func (c *Core) storeBlocker(candidates []*Card) string {
	if !c.self.canBootstrap() && len(candidates) > 0 && candidates[0].Restores != "" {
		return ""
	}
	return c.veto
}

// isListening reports whether a node that is up may not have been found yet.
func (c *Core) isListening(now time.Duration) bool {
	return now < listenFor || slices.ContainsFunc(c.targets, func(t *target) bool { return t.proven && !t.wasTried() })
}

// A Survey is what discovery has found for a node that bootstraps with explicit settings.
type Survey struct {
	// Member is a node of a cluster with this name, or the zero value.
	Member bootstrap.Member
	// Complete indicates that every known address has been tried, and that no other node is about
	// to bootstrap alone in this node's place.
	Complete bool
}

// Survey returns what the responses so far show.
func (c *Core) Survey(now time.Duration) Survey {
	s := Survey{Complete: c.isListed && !c.isListening(now)}
	for _, p := range c.responsivePeers(now) {
		if p.Cluster != "" {
			return Survey{Member: bootstrap.Member{NodeID: p.NodeID, RaftAddr: p.Addr, Cluster: p.Cluster}, Complete: true}
		}
		if c.self.Alone && p.Alone && p.Instance < c.self.Instance {
			s.Complete = false
		}
	}
	return s
}

// Survey returns what discovery has found so far. If f is nil, there is nothing to find.
func (f *Finder) Survey() (s Survey) {
	if f == nil {
		return Survey{Complete: true}
	}
	f.withLock(func(now time.Duration) { s = f.core.Survey(now) })
	return s
}
