package failback

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
)

// Lost is a member that a failover excluded. A member that two failovers excluded has two Lost
// values.
type Lost struct {
	// Its role before the failover, and its present addresses if it responded.
	identity.RegionMember
	Failover *identity.Failover
	Unlisted bool               // it joined the former cluster without the survivors' knowledge
	Contact  *Contact           // nil if it is unreachable
	Tail     recovery.FoundTail // valid unless Err is set
	Err      error
}

// Locate queries the node at addr, so that QueryLost finds a member that has moved there.
func (s *Survey) Locate(ctx context.Context, addr string) error {
	c, err := QueryNode(ctx, s.dial, addr)
	if err != nil {
		return err
	}
	if c.LedgerID != s.Ledger.ID {
		return fmt.Errorf("the node belongs to ledger %s, but this is ledger %s", c.LedgerID, s.Ledger.ID)
	}
	s.located = append(s.located, c)
	s.addFailovers(c)
	return nil
}

// QueryLost requests the tail of each member that any failover excluded, skipping the IDs in
// without. It also covers further members and earlier failovers that only the queried members know
// of.
func (s *Survey) QueryLost(ctx context.Context, without []uint64) (all []*Lost) {
	for {
		more := slices.DeleteFunc(s.listLost(all), func(l *Lost) bool {
			return slices.Contains(without, l.NodeID) || slices.ContainsFunc(all, func(done *Lost) bool {
				return done.NodeID == l.NodeID && done.Failover.Cluster == l.Failover.Cluster
			})
		})
		if len(more) == 0 {
			return all
		}
		// A node serves few tails at a time, so each round queries a node at most once.
		var asked sync.WaitGroup
		round := map[uint64]*Lost{}
		for _, l := range more {
			if round[l.NodeID] == nil {
				round[l.NodeID], all = l, append(all, l)
				asked.Go(func() { l.Err = s.queryTail(ctx, l) })
			}
		}
		asked.Wait()
		for _, l := range all[len(all)-len(round):] {
			if l.Contact != nil {
				s.addFailovers(l.Contact)
			}
		}
	}
}

// listLost returns the members that the failovers list as lost, and those that only the tails of
// queried members or the located nodes reveal.
func (s *Survey) listLost(queried []*Lost) (lost []*Lost) {
	chain := s.Failovers()
	for _, f := range chain {
		for _, m := range f.Lost {
			lost = append(lost, &Lost{RegionMember: m, Failover: f})
		}
	}
	for _, l := range queried {
		if l.Err != nil {
			continue
		}
		for _, m := range l.Tail.Membership().Members {
			if !mentions(l.Failover, m.ID) && l.Tail.ClusterID == l.Failover.Former {
				lost = append(lost, &Lost{Failover: l.Failover, Unlisted: true, RegionMember: identity.RegionMember{Region: m.Region,
					Voter: !m.Role.IsNonVoting(), Member: identity.Member{NodeID: m.ID, RaftAddr: m.RaftAddr, HTTPAddr: m.HTTPAddr}}})
			}
		}
	}
	for _, c := range s.located {
		at := slices.IndexFunc(chain, func(f *identity.Failover) bool { return c.Fenced != nil && f.Cluster == c.Fenced.Cluster })
		if at >= 0 && !slices.ContainsFunc(lost, func(l *Lost) bool { return l.NodeID == c.NodeID }) {
			lost = append(lost, &Lost{Failover: chain[at], Unlisted: true,
				RegionMember: identity.RegionMember{Member: identity.Member{NodeID: c.NodeID}}})
		}
	}
	return lost
}

// mentions reports whether a failover lists a node, as a survivor or as lost.
func mentions(f *identity.Failover, id uint64) bool {
	return findListed(f.Members, id) != nil || findListed(f.Lost, id) != nil
}

func findListed(members []identity.RegionMember, id uint64) *identity.RegionMember {
	if i := slices.IndexFunc(members, func(m identity.RegionMember) bool { return m.NodeID == id }); i >= 0 {
		return &members[i]
	}
	return nil
}

func (s *Survey) queryTail(ctx context.Context, l *Lost) error {
	c, err := s.reach(ctx, l)
	if err != nil {
		return err
	}
	l.Contact, l.HTTPAddr = c, cmp.Or(c.HTTPAddr, c.addr)
	l.RaftAddr, l.Region = cmp.Or(c.RaftAddr, l.RaftAddr), cmp.Or(c.Region, l.Region)
	if _, err := c.MissedFailover(s.Ledger.ClusterID); err != nil {
		return err
	}
	cluster, from := l.Failover.Former, l.Failover.Size
	if c.Fenced != nil && !slices.Contains(c.Tails, cluster) {
		// The node may never have entered that cluster, or may belong to a competing forced
		// failover.
		cluster, from = c.ClusterID, c.Fenced.Size
	}
	l.Tail, err = recovery.SeekTails(ctx, c.Source(cluster), s.Ledger, from)
	if err == nil && l.Unlisted {
		l.Voter = l.Tail.Membership().IsVoter(l.NodeID)
	}
	return err
}

// reach finds a lost member among the located nodes, at its recorded address, at the address with
// which it has rejoined, or at one that it has announced.
func (s *Survey) reach(ctx context.Context, l *Lost) (*Contact, error) {
	if at := slices.IndexFunc(s.located, func(c *Contact) bool { return c.NodeID == l.NodeID }); at >= 0 {
		return s.located[at], nil
	}
	addrs := []string{l.HTTPAddr}
	if now := findMember(s.members, l.NodeID); now != nil && now.HTTPAddr != l.HTTPAddr {
		addrs = append(addrs, now.HTTPAddr)
	}
	for _, moved := range s.moved {
		if addr := moved[l.NodeID]; addr != "" && !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	var failure error
	for _, addr := range addrs {
		c, err := QueryNode(ctx, s.dial, addr)
		failure = err
		if err != nil {
			continue
		}
		if c.NodeID == l.NodeID && c.LedgerID == s.Ledger.ID {
			return c, nil
		}
		failure = fmt.Errorf("the node at %s is node %d of ledger %s", addr, c.NodeID, c.LedgerID)
	}
	return nil, failure
}

// WasLost reports whether a known failover lists a node as lost.
func (s *Survey) WasLost(id uint64) bool { return wasLost(id, s.Failovers()) }
