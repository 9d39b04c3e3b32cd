package discovery

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// listenFor is how long a node looks for a ledger that exists before it backs a founding: ten beacons.
const listenFor = time.Second

// obstacle says what speaks against a founding; empty for nothing.
func (c *Core) obstacle(now time.Duration, peers, candidates []*Card) string {
	if why := cmp.Or(c.ledgerSign(now, peers), c.listing.Blind, c.mismatch(now, peers, candidates)); why != "" {
		return why
	}
	for _, p := range peers {
		if p.Promise != nil {
			return fmt.Sprintf("the node at %s takes part in a founding, whose end this node waits for", p.Addr)
		}
	}
	if now < listenFor || slices.ContainsFunc(c.targets, func(t *target) bool { return t.proven && !t.tried() }) {
		return "this node looks for a ledger of the name " + c.self.Name
	}
	silent, others := c.silent(now, peers), ""
	if failed := c.failed(); len(failed) > 0 {
		others = "; no answer from " + c.describe(failed)
	}
	switch {
	case len(candidates) == 0:
		return fmt.Sprintf("no ledger of the name %s was found, and no node that may found one (cluster.expect)%s", c.self.Name, others)
	case len(candidates) < candidates[0].Expect:
		return fmt.Sprintf("no ledger of the name %s was found, and %d of the %d empty nodes that found one (cluster.expect)%s",
			c.self.Name, len(candidates), candidates[0].Expect, others)
	case len(silent) >= candidates[0].Expect:
		return fmt.Sprintf("%d known nodes do not answer, enough to have a ledger of their own: %s. Start them, or take them out of "+
			"seeds and DNS", len(silent), c.describe(silent))
	}
	return ""
}

// ledgerSign says what hints at a ledger that cannot be joined now; empty for nothing.
func (c *Core) ledgerSign(now time.Duration, peers []*Card) string {
	for _, p := range peers {
		switch {
		case p.Closed && p.Cluster != "":
			return fmt.Sprintf("the node at %s belongs to cluster %s, and has discovery off. Turn it on there, or start this node with "+
				"--join and without discovery", p.Addr, p.Cluster)
		case p.Closed:
			return fmt.Sprintf("the node at %s founds a cluster without discovery", p.Addr)
		case p.Seen != "":
			return fmt.Sprintf("the node at %s has met cluster %s, whose members do not answer here; its /health says more", p.Addr, p.Seen)
		}
	}
	for _, t := range c.targets {
		if otherName := t.answers(now) && t.card.Name != c.self.Name; now < t.memberUntil && !otherName {
			return "a member of a ledger was heard, and has yet to answer: " + c.describe([]string{t.addr})
		}
	}
	return ""
}

// mismatch says which settings of the nodes do not go together; empty for none.
func (c *Core) mismatch(now time.Duration, peers, candidates []*Card) string {
	for _, p := range candidates {
		if first := candidates[0]; p.Expect != first.Expect {
			return fmt.Sprintf("cluster.expect is %d at %s and %d at %s; give all nodes the same", first.Expect, first.Addr, p.Expect, p.Addr)
		}
	}
	all := append([]*Card{&c.self}, peers...)
	for i, p := range peers {
		for _, o := range all[:i+1] {
			switch {
			case p.Instance == o.Instance && p.Addr != o.Addr:
				return fmt.Sprintf("the same data directory has answered for %s and %s; if one is a copy, empty it", o.Addr, p.Addr)
			case p.Instance != o.Instance && p.NodeID == o.NodeID && p.NodeID != 0:
				return fmt.Sprintf("node.id is %d at both %s and %s; leave it away, and each gets a free one", p.NodeID, o.Addr, p.Addr)
			}
		}
		if at, ok := c.find(p.Addr); !ok || !c.targets[at].answers(now) || c.targets[at].card.Instance != p.Instance {
			return "a node has not answered at the address that it gives (network.advertise_raft): " + c.describe([]string{p.Addr})
		}
	}
	return ""
}

// silent are the nodes that are known and do not answer: the listed ones or, if they are more, those that answered before. The two
// may be the same nodes under other addresses, so they are not added up.
func (c *Core) silent(now time.Duration, peers []*Card) []string {
	listed := slices.Clone(c.listing.Unknown)
	var met []string
	for _, t := range c.targets {
		if t.answers(now) {
			continue
		}
		if t.listed {
			listed = append(listed, t.addr)
		}
		if c.isPeer(t) && t.addr == t.card.Addr && !slices.ContainsFunc(peers, func(p *Card) bool { return p.Instance == t.card.Instance }) {
			met = append(met, t.addr)
		}
	}
	if len(met) > len(listed) {
		return met
	}
	return listed
}

// failed are the addresses whose last call failed, and the names without one.
func (c *Core) failed() (addrs []string) {
	for _, t := range c.targets {
		if t.failure != "" {
			addrs = append(addrs, t.addr)
		}
	}
	return append(addrs, c.listing.Unknown...)
}

// describe names the first few addresses, each with the failure of its last call.
func (c *Core) describe(addrs []string) string {
	const most = 4
	var parts []string
	for _, addr := range addrs[:min(len(addrs), most)] {
		if i, ok := c.find(addr); ok && c.targets[i].failure != "" {
			addr += " (" + c.targets[i].failure + ")"
		}
		parts = append(parts, addr)
	}
	if len(addrs) > most {
		parts = append(parts, fmt.Sprintf("and %d more", len(addrs)-most))
	}
	return strings.Join(parts, ", ")
}
