package failback

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
)

// A FormerCluster is a cluster that the ledger has left, and the tails of its members.
type FormerCluster struct {
	ID       string
	Failover *identity.Failover // the failover that ended it, if known
	Tails    []recovery.FoundTail
	Errors   []error // one for each member whose tail could not be read
}

// Unread returns the voters whose logs were not examined, if they may hold an acknowledged write
// that none of the tails has.
func (c *FormerCluster) Unread() (voters []uint64) {
	var survivors []uint64
	if c.Failover != nil {
		for _, m := range c.Failover.Members {
			survivors = append(survivors, m.NodeID)
		}
	}
	if len(c.Tails) > 0 {
		return recovery.UnreachedMembers(c.Tails, survivors)
	}
	if c.Failover != nil {
		for _, m := range c.Failover.Lost {
			if m.Voter {
				voters = append(voters, m.NodeID)
			}
		}
	}
	return voters
}

// IsRecovered reports whether a recovery has ended the cluster. Its other members are then presumed
// lost, whereas those of a failover are expected to return.
func (c *FormerCluster) IsRecovered() bool { return c.Failover != nil && c.Failover.IsRecovery }

// lastTerm returns the last term of the cluster that is known.
func (c *FormerCluster) lastTerm() uint64 {
	if c.Failover != nil {
		// The old members may have held more elections than their successors have.
		return c.Failover.Term - 1
	}
	return recovery.NewestTail(c.Tails).LastTerm
}

// NewestTails returns the newest tail of each cluster that has one.
func NewestTails(clusters []*FormerCluster) (tails []recovery.FoundTail) {
	for _, c := range clusters {
		if len(c.Tails) > 0 {
			tails = append(tails, recovery.NewestTail(c.Tails))
		}
	}
	return tails
}

// FindTails queries the members that any failover excluded, and groups their tails as GroupTails
// does.
func (s *Survey) FindTails(ctx context.Context) []*FormerCluster {
	var tails []recovery.FoundTail
	lost := s.QueryLost(ctx, nil)
	for _, l := range lost {
		if l.Err == nil {
			tails = append(tails, l.Tail)
		}
	}
	// A member has also saved a tail if it returned from a competing forced failover.
	failures := map[string][]error{}
	for _, l := range lost {
		if l.Err != nil {
			failures[l.Failover.Former] = append(failures[l.Failover.Former], fmt.Errorf("cannot get the tail of node %d: %w", l.NodeID, l.Err))
		}
		if l.Contact == nil {
			continue
		}
		for _, cluster := range l.Contact.Tails {
			if cluster == l.Failover.Former || slices.ContainsFunc(tails, func(t recovery.FoundTail) bool {
				return t.ClusterID == cluster && t.NodeID == l.NodeID
			}) {
				continue
			}
			if t, err := recovery.SeekTails(ctx, l.Contact.Source(cluster), s.Ledger, 0); err == nil {
				tails = append(tails, t)
			} else {
				failures[l.Failover.Former] = append(failures[l.Failover.Former],
					fmt.Errorf("cannot get the tail of cluster %s from node %d: %w", cluster, l.NodeID, err))
			}
		}
	}
	clusters := s.GroupTails(tails)
	for _, c := range clusters {
		c.Errors = failures[c.ID]
	}
	return clusters
}

// GroupTails groups tails by cluster, oldest first. The result includes the former cluster of every
// failover, even if that cluster has no tails, so that no failover is overlooked. It performs no
// I/O.
func (s *Survey) GroupTails(tails []recovery.FoundTail) (clusters []*FormerCluster) {
	for _, f := range s.Failovers() {
		clusters = append(clusters, &FormerCluster{ID: f.Former, Failover: f})
	}
	for _, t := range tails {
		at := slices.IndexFunc(clusters, func(c *FormerCluster) bool { return c.ID == t.ClusterID })
		if at < 0 {
			at, clusters = len(clusters), append(clusters, &FormerCluster{ID: t.ClusterID})
		}
		clusters[at].Tails = append(clusters[at].Tails, t)
	}
	hasFailover := slices.ContainsFunc(s.Failovers(), func(f *identity.Failover) bool { return !f.IsRecovery })
	if !hasFailover {
		// A recovery that fences no member leaves no record, but each one starts a higher term.
		slices.SortStableFunc(clusters, func(a, b *FormerCluster) int { return cmp.Compare(a.lastTerm(), b.lastTerm()) })
	}
	return clusters
}
