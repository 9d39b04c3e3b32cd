package discovery

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
)

// A Step is an empty node's next action. Exactly one of its first four fields is set.
type Step struct {
	// Record is a state to persist. Call Core.Recorded and then Next again.
	Record *State
	// Bootstrap is the cluster to start, with this node as an initial member.
	Bootstrap *Proposal
	// Join lists the addresses of one cluster's members, any of which can admit this node.
	Join []string
	// Wait explains why the node must wait, and the remedy.
	Wait string
	// Vetoed indicates that Wait is the veto of the node's Clearance.
	Vetoed bool
}

func waitStep(format string, args ...any) Step { return Step{Wait: fmt.Sprintf(format, args...)} }

// Next returns the next step, based on the responses so far.
func (c *Core) Next(now time.Duration) Step {
	if c.self.Promise != nil {
		return c.promisedStep(now)
	}
	if step, exists := c.joinStep(now); exists {
		return step
	}
	peers := c.responsivePeers(now)
	if offer := c.acceptableProposal(peers); offer != nil && c.veto == "" && c.ledgerEvidence(now, peers) == "" {
		return c.promiseStep(offer)
	}
	candidates := c.bootstrapCandidates(peers)
	why := c.bootstrapBlocker(now, peers, candidates)
	var backs uint64
	if why == "" {
		backs = candidates[0].Instance
	}
	switch {
	case backs != c.self.Backs:
		return Step{Record: c.self.withBacking(backs)}
	case why != "":
		return Step{Wait: why, Vetoed: why == c.veto}
	case backs != c.self.Instance:
		return waitStep("waiting for the node at %s to propose the initial members; see its /health for details", candidates[0].Addr)
	}
	return c.proposeStep(now, candidates)
}

// joinStep returns the step for a node that knows of an existing ledger. The boolean is false if
// the node knows of no ledger.
func (c *Core) joinStep(now time.Duration) (step Step, exists bool) {
	var first *Card
	for _, t := range c.targets {
		if !c.isPeer(t) || !t.isResponsive(now) || t.card.Cluster == "" || t.card.Closed {
			continue
		}
		if c.self.Seen == "" {
			step.Record = c.self.withBacking(0)
			step.Record.Seen = t.card.Cluster
			return step, true
		}
		if t.card.Fenced {
			continue
		}
		if first = cmp.Or(first, t.card); first.Cluster != t.card.Cluster {
			return waitStep("two ledgers have the name %s: cluster %s at %s, and cluster %s at %s. This node joins neither; stop one, or give "+
				"it another cluster.name", c.self.Name, first.Cluster, first.Addr, t.card.Cluster, t.card.Addr), true
		}
		step.Join = append(step.Join, t.addr)
	}
	if first == nil {
		step = waitStep("this node has seen cluster %s, but none of its members responds. Start them; if that "+
			"ledger is permanently lost, stop this node and empty its data directory", c.self.Seen)
	}
	return step, c.self.Seen != ""
}

// acceptableProposal returns a proposal that this node may promise to. Such a proposal names the
// current ticket, and no peer has promised to a different proposal.
func (c *Core) acceptableProposal(peers []*Card) (offer *Proposal) {
	for _, p := range peers {
		if offer = cmp.Or(offer, p.Promise); p.Promise != nil && !p.Promise.equal(offer) {
			return nil
		}
	}
	if offer == nil || !c.self.canBootstrap() || len(offer.Founders) != c.self.Expect || offer.By != c.self.Backs ||
		offer.Restores != c.self.Restores {
		return nil
	}
	own := offer.Member(c.self.Instance)
	if own != (ProposedMember{cmp.Or(c.self.NodeID, own.NodeID), c.self.Addr, c.self.Instance, c.self.Ticket}) {
		return nil
	}
	return offer
}

func (c *Core) promiseStep(p *Proposal) Step {
	s := c.self.State
	s.Promise = p
	return Step{Record: &s}
}

// bootstrapCandidates returns the potential initial members, including this node, sorted by
// instance ID and without duplicates.
func (c *Core) bootstrapCandidates(peers []*Card) []*Card {
	all := slices.DeleteFunc(append([]*Card{&c.self}, peers...), func(p *Card) bool { return !p.canBootstrap() })
	slices.SortStableFunc(all, func(a, b *Card) int { return cmp.Compare(a.Instance, b.Instance) })
	return slices.CompactFunc(all, func(a, b *Card) bool { return a.Instance == b.Instance })
}

// proposeStep returns the step for a node that backs itself.
func (c *Core) proposeStep(now time.Duration, candidates []*Card) Step {
	for _, p := range c.responsivePeers(now) {
		if p.Backs != c.self.Instance {
			c.draft = nil
			return waitStep("the node at %s has not agreed to bootstrap yet; see its /health for the reason", p.Addr)
		}
	}
	if draft := c.draftProposal(candidates, c.responsivePeers(now)); !draft.equal(c.draft) {
		c.draft, c.drafted = draft, now
		c.expediteCalls()
	}
	for _, t := range c.targets {
		if c.isPeer(t) && t.isResponsive(now) && t.asked <= c.drafted {
			t.urgent = t.urgent || t.called <= c.drafted
			return waitStep("the node at %s has not confirmed the bootstrap yet", t.addr)
		}
	}
	return c.promiseStep(c.draft)
}

// draftProposal proposes the first Expect candidates. Those without an ID get the lowest unused
// ones, in address order.
func (c *Core) draftProposal(candidates, peers []*Card) *Proposal {
	p := &Proposal{By: c.self.Instance, Restores: c.self.Restores}
	for _, f := range candidates[:c.self.Expect] {
		p.Founders = append(p.Founders, ProposedMember{f.NodeID, f.Addr, f.Instance, f.Ticket})
	}
	slices.SortFunc(p.Founders, func(a, b ProposedMember) int { return strings.Compare(a.Addr, b.Addr) })
	var id uint64
	for i := range p.Founders {
		for p.Founders[i].NodeID == 0 {
			id++
			if id != c.self.NodeID && !slices.ContainsFunc(peers, func(o *Card) bool { return o.NodeID == id }) {
				p.Founders[i].NodeID = id
			}
		}
	}
	slices.SortFunc(p.Founders, func(a, b ProposedMember) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return p
}

// promisedStep returns the step for a node that has promised. A conclusion drawn from a response
// remains true however old the response is.
func (c *Core) promisedStep(now time.Duration) Step {
	p := c.self.Promise
	plan, instances := p.Agreement()
	cluster := p.Cluster().String()
	heard := map[uint64]bootstrap.Response{p.Member(p.By).NodeID: {Instance: p.By, Agreed: instances}}
	void := false
	for _, t := range c.targets {
		if t.card == nil {
			continue
		}
		switch card, f := t.card, p.Member(t.card.Instance); {
		case card.Cluster == cluster:
			return Step{Bootstrap: p}
		case f.NodeID == 0:
		case card.Promise.equal(p):
			heard[f.NodeID] = bootstrap.Response{Instance: f.Instance, Agreed: instances}
		case card.Cluster != "", card.Ticket > f.Ticket, card.Ticket == f.Ticket && card.Promise != nil:
			void = true
		}
	}
	if void {
		return Step{Record: c.self.withBacking(0)}
	}
	step := bootstrap.Decide(plan, p.Member(c.self.Instance).NodeID, bootstrap.State{Instance: c.self.Instance, Agreed: instances}, heard)
	if step.Begin {
		return Step{Bootstrap: p}
	}
	var missing []string
	for _, f := range p.Founders {
		c.addTarget(now, f.Addr, OfNode)
		if slices.Contains(step.Waits, f.NodeID) {
			missing = append(missing, f.Addr)
		}
	}
	return waitStep("this node has committed to bootstrapping a cluster and is waiting for %s to commit. If "+
		"that data directory is permanently lost and no node is serving yet, stop all nodes and "+
		"empty their data directories", c.describeAddrs(missing))
}
