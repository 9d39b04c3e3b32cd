package discovery

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// listenFor is how long a node looks for an existing ledger before it backs a bootstrap. That is
// long enough for ten beacons.
const listenFor = time.Second

// bootstrapBlocker returns the reason not to bootstrap, or "".
func (c *Core) bootstrapBlocker(now time.Duration, peers, candidates []*Card) string {
	var veto string
	if !c.isListening(now) { // the veto advises a restore, which is wrong if a member responds
		veto = c.storeBlocker(candidates)
	}
	if why := cmp.Or(c.ledgerEvidence(now, peers), veto, c.listing.Blind, c.configMismatch(now, peers, candidates)); why != "" {
		return why
	}
	for _, p := range peers {
		if p.Promise != nil {
			return fmt.Sprintf("waiting for the node at %s to finish a bootstrap", p.Addr)
		}
	}
	if c.isListening(now) {
		return "looking for a ledger named " + c.self.Name
	}
	silent, others := c.silentNodes(now, peers), ""
	if failed := c.failedAddrs(); len(failed) > 0 {
		others = "; no response from " + c.describeAddrs(failed)
	}
	switch {
	case len(candidates) == 0:
		return fmt.Sprintf("found no ledger named %s, and no node that can bootstrap one (cluster.expect)%s", c.self.Name, others)
	case len(candidates) < candidates[0].Expect:
		return fmt.Sprintf("found no ledger named %s, and only %d of the %d empty nodes needed to bootstrap one (cluster.expect)%s",
			c.self.Name, len(candidates), candidates[0].Expect, others)
	case len(silent) >= candidates[0].Expect:
		return fmt.Sprintf("%d known nodes do not respond, and that many could have a ledger of their own: %s. Start them, or "+
			"remove them from seeds and DNS", len(silent), c.describeAddrs(silent))
	}
	return ""
}

// ledgerEvidence describes evidence of a ledger that cannot be joined now, or returns "".
func (c *Core) ledgerEvidence(now time.Duration, peers []*Card) string {
	for _, p := range peers {
		switch {
		case p.Closed && p.Cluster != "":
			return fmt.Sprintf("the node at %s belongs to cluster %s and has discovery disabled. Enable it there, or "+
				"start this node with --join and without discovery", p.Addr, p.Cluster)
		case p.Closed:
			return fmt.Sprintf("the node at %s is bootstrapping a cluster without discovery", p.Addr)
		case p.Seen != "":
			return fmt.Sprintf("the node at %s has seen cluster %s, whose members do not respond to this node; see its /health for details", p.Addr, p.Seen)
		}
	}
	for _, t := range c.targets {
		if otherName := t.isResponsive(now) && t.card.Name != c.self.Name; now < t.memberUntil && !otherName {
			return "a member of a ledger was detected but has not responded yet: " + c.describeAddrs([]string{t.addr})
		}
	}
	return ""
}

// configMismatch describes a conflict between the nodes' settings, or returns "".
func (c *Core) configMismatch(now time.Duration, peers, candidates []*Card) string {
	for _, p := range candidates {
		if first := candidates[0]; p.Expect != first.Expect {
			return fmt.Sprintf("cluster.expect is %d at %s and %d at %s; use the same value on all nodes", first.Expect, first.Addr, p.Expect, p.Addr)
		}
		if first := candidates[0]; p.Restores != first.Restores {
			return fmt.Sprintf("the nodes at %s and %s would not restore the same state; give all nodes the same "+
				"archive.restore_from, and stop whatever still publishes there", first.Addr, p.Addr)
		}
	}
	all := append([]*Card{&c.self}, peers...)
	for i, p := range peers {
		for _, o := range all[:i+1] {
			switch {
			case p.Instance == o.Instance && p.Addr != o.Addr:
				return fmt.Sprintf("the same data directory responded at %s and %s; if one is a copy, empty it", o.Addr, p.Addr)
			case p.Instance != o.Instance && p.NodeID == o.NodeID && p.NodeID != 0:
				return fmt.Sprintf("node.id is %d at both %s and %s; unset it to assign free IDs automatically", p.NodeID, o.Addr, p.Addr)
			}
		}
		if at, ok := c.findTarget(p.Addr); !ok || !c.targets[at].isResponsive(now) || c.targets[at].card.Instance != p.Instance {
			return "a node has not responded at its advertised address (network.advertise_raft): " + c.describeAddrs([]string{p.Addr})
		}
	}
	return ""
}

// silentNodes returns the known nodes that do not respond. There are two sets of such nodes: those
// that are listed, and those that responded earlier. silentNodes returns the larger set instead of
// the union, because the sets may hold the same nodes under different addresses.
func (c *Core) silentNodes(now time.Duration, peers []*Card) []string {
	listed := slices.Clone(c.listing.Unknown)
	var met []string
	for _, t := range c.targets {
		if t.isResponsive(now) {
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

// failedAddrs returns the addresses whose last call failed, and the unresolved names.
func (c *Core) failedAddrs() (addrs []string) {
	for _, t := range c.targets {
		if t.failure != "" {
			addrs = append(addrs, t.addr)
		}
	}
	return append(addrs, c.listing.Unknown...)
}

// describeAddrs formats the first few addresses with their last errors.
func (c *Core) describeAddrs(addrs []string) string {
	const most = 4
	var parts []string
	for _, addr := range addrs[:min(len(addrs), most)] {
		if i, ok := c.findTarget(addr); ok && c.targets[i].failure != "" {
			addr += " (" + c.targets[i].failure + ")"
		}
		parts = append(parts, addr)
	}
	if len(addrs) > most {
		parts = append(parts, fmt.Sprintf("and %d more", len(addrs)-most))
	}
	return strings.Join(parts, ", ")
}
