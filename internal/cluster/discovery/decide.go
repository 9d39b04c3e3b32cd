package discovery

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
)

// Step is what an empty node is to do. Exactly one field is set.
type Step struct {
	// Record is the state to make durable. After Core.Recorded, Next has more to say.
	Record *State
	// Found is the cluster that begins, with this node among its founders.
	Found *Proposal
	// Join has addresses of members of one cluster, any of which may be asked to take this node in.
	Join []string
	// Wait says why nothing can be done yet, and what helps.
	Wait string
}

func wait(format string, args ...any) Step { return Step{Wait: fmt.Sprintf(format, args...)} }

// Next says what is to be done by what was heard.
func (c *Core) Next(now time.Duration) Step {
	if c.self.Promise != nil {
		return c.keepPromise(now)
	}
	if step, exists := c.join(now); exists {
		return step
	}
	peers := c.peers(now)
	if offer := c.offer(peers); offer != nil && c.ledgerSign(now, peers) == "" {
		return c.promise(offer)
	}
	candidates := c.candidates(peers)
	why := c.obstacle(now, peers, candidates)
	var backs uint64
	if why == "" {
		backs = candidates[0].Instance
	}
	switch {
	case backs != c.self.Backs:
		return Step{Record: c.self.backing(backs)}
	case why != "":
		return Step{Wait: why}
	case backs != c.self.Instance:
		return wait("the node at %s is to name the founders; its /health says what it waits for", candidates[0].Addr)
	}
	return c.propose(now, candidates)
}

// join is the step of a node that knows of a ledger.
func (c *Core) join(now time.Duration) (step Step, exists bool) {
	var first *Card
	for _, t := range c.targets {
		if !c.isPeer(t) || !t.answers(now) || t.card.Cluster == "" || t.card.Closed {
			continue
		}
		if c.self.Seen == "" {
			step.Record = c.self.backing(0)
			step.Record.Seen = t.card.Cluster
			return step, true
		}
		if t.card.Fenced {
			continue
		}
		if first = cmp.Or(first, t.card); first.Cluster != t.card.Cluster {
			return wait("two ledgers have the name %s: cluster %s at %s, and cluster %s at %s. This node joins neither; stop one, or give "+
				"it another cluster.name", c.self.Name, first.Cluster, first.Addr, t.card.Cluster, t.card.Addr), true
		}
		step.Join = append(step.Join, t.addr)
	}
	if first == nil {
		step = wait("this node has met cluster %s, and none of its members answers now. Start them; if that ledger is gone for good, "+
			"stop this node and empty its data directory", c.self.Seen)
	}
	return step, c.self.Seen != ""
}

// offer returns the proposal that this node may promise itself to: it names this ticket, and no peer has promised another.
func (c *Core) offer(peers []*Card) (offer *Proposal) {
	for _, p := range peers {
		if offer = cmp.Or(offer, p.Promise); p.Promise != nil && !p.Promise.equal(offer) {
			return nil
		}
	}
	if offer == nil || !c.self.mayFound() || len(offer.Founders) != c.self.Expect || offer.By != c.self.Backs {
		return nil
	}
	own := offer.Founder(c.self.Instance)
	if own != (Founder{cmp.Or(c.self.NodeID, own.NodeID), c.self.Addr, c.self.Instance, c.self.Ticket}) {
		return nil
	}
	return offer
}

func (c *Core) promise(p *Proposal) Step {
	s := c.self.State
	s.Promise = p
	return Step{Record: &s}
}

// candidates are the nodes that may be founders, this one included: each once, ascending by instance.
func (c *Core) candidates(peers []*Card) []*Card {
	all := slices.DeleteFunc(append([]*Card{&c.self}, peers...), func(p *Card) bool { return !p.mayFound() })
	slices.SortStableFunc(all, func(a, b *Card) int { return cmp.Compare(a.Instance, b.Instance) })
	return slices.CompactFunc(all, func(a, b *Card) bool { return a.Instance == b.Instance })
}

// propose is the step of a node that backs itself.
func (c *Core) propose(now time.Duration, candidates []*Card) Step {
	for _, p := range c.peers(now) {
		if p.Backs != c.self.Instance {
			c.draft = nil
			return wait("the node at %s does not agree to a founding yet; its /health says why", p.Addr)
		}
	}
	if draft := c.choose(candidates, c.peers(now)); !draft.equal(c.draft) {
		c.draft, c.drafted = draft, now
		c.hurry()
	}
	for _, t := range c.targets {
		if c.isPeer(t) && t.answers(now) && t.asked <= c.drafted {
			t.urgent = t.urgent || t.called <= c.drafted
			return wait("the node at %s has yet to confirm the founding", t.addr)
		}
	}
	return c.promise(c.draft)
}

// choose makes founders of the first candidates. Those without an id get the lowest that no peer has, in the order of addresses.
func (c *Core) choose(candidates, peers []*Card) *Proposal {
	p := &Proposal{By: c.self.Instance}
	for _, f := range candidates[:c.self.Expect] {
		p.Founders = append(p.Founders, Founder{f.NodeID, f.Addr, f.Instance, f.Ticket})
	}
	slices.SortFunc(p.Founders, func(a, b Founder) int { return strings.Compare(a.Addr, b.Addr) })
	var id uint64
	for i := range p.Founders {
		for p.Founders[i].NodeID == 0 {
			if id++; id != c.self.NodeID && !slices.ContainsFunc(peers, func(o *Card) bool { return o.NodeID == id }) {
				p.Founders[i].NodeID = id
			}
		}
	}
	slices.SortFunc(p.Founders, func(a, b Founder) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return p
}

// keepPromise is the step of a node that has promised itself. No answer is too old here: what follows from it stays true.
func (c *Core) keepPromise(now time.Duration) Step {
	p := c.self.Promise
	plan, instances := p.Agreement()
	cluster := p.Cluster().String()
	heard := map[uint64]bootstrap.Answer{p.Founder(p.By).NodeID: {Instance: p.By, Agreed: instances}}
	void := false
	for _, t := range c.targets {
		if t.card == nil {
			continue
		}
		switch card, f := t.card, p.Founder(t.card.Instance); {
		case card.Cluster == cluster:
			return Step{Found: p}
		case f.NodeID == 0:
		case card.Promise.equal(p):
			heard[f.NodeID] = bootstrap.Answer{Instance: f.Instance, Agreed: instances}
		case card.Cluster != "", card.Ticket > f.Ticket, card.Ticket == f.Ticket && card.Promise != nil:
			void = true
		}
	}
	if void {
		return Step{Record: c.self.backing(0)}
	}
	step := bootstrap.Decide(plan, p.Founder(c.self.Instance).NodeID, bootstrap.State{Instance: c.self.Instance, Agreed: instances}, heard)
	if step.Begin {
		return Step{Found: p}
	}
	var missing []string
	for _, f := range p.Founders {
		if c.suggest(now, f.Addr, OfNode); slices.Contains(step.Waits, f.NodeID) {
			missing = append(missing, f.Addr)
		}
	}
	return wait("this node has promised to found a cluster, and waits for the promise of %s. If the data directory there is gone for "+
		"good, and no node serves yet, stop all nodes and empty their data directories", c.describe(missing))
}
