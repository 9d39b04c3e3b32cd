package discovery

import (
	"slices"
	"time"
)

// Core is the discovery state machine: one node's view of its peers and its part in a bootstrap.
type Core struct {
	self     Card
	targets  []*target // sorted by address; at most MaxAddresses
	listing  Listing
	isListed bool   // List has been called
	veto     string // see Clearance

	draft   *Proposal // what this node proposes if all peers still back it, or nil
	drafted time.Duration
}

// A Listing is a snapshot of the seeds and DNS results.
type Listing struct {
	// Addrs has one address per node, which may be down.
	Addrs []string
	// Unknown lists names that represent a node but currently have no address.
	Unknown []string
	// Blind, if set, explains why the listing is unreliable, and prevents a bootstrap.
	Blind string
}

// NewCore returns a Core for the node's own card, whose State must be durable. It does not
// bootstrap before the first call to List.
func NewCore(self Card) *Core {
	return &Core{self: self, listing: Listing{Blind: "the other nodes have not been looked up yet"}}
}

// maxPeers limits the addresses on a card.
const maxPeers = 64

// Card returns this node's current card.
func (c *Core) Card() Card {
	card := c.self
	for _, t := range c.targets {
		if c.isPeer(t) && t.failure == "" && len(card.Peers) < maxPeers && !slices.Contains(card.Peers, t.card.Addr) {
			card.Peers = append(card.Peers, t.card.Addr)
		}
	}
	return card
}

// Recorded reports that the state from Step.Record is durable.
func (c *Core) Recorded(s State) {
	c.self.State, c.draft = s, nil
	c.expediteCalls()
}

// Joined records that this node is now a member. Next must not be called afterwards.
func (c *Core) Joined(cluster string, id, instance uint64) {
	c.self.Cluster, c.self.NodeID, c.self.State = cluster, id, State{Instance: instance}
	c.self.Restores, c.self.Alone = "", false
	c.expediteCalls()
}

// isPeer reports whether the last response at t came from another node with this cluster name.
func (c *Core) isPeer(t *target) bool {
	return t.card != nil && t.card.Name == c.self.Name && (t.card.Instance != c.self.Instance || t.card.Addr != c.self.Addr)
}

// responsivePeers returns the cards of the responsive peers. A node with several addresses appears
// once per address.
func (c *Core) responsivePeers(now time.Duration) (cards []*Card) {
	for _, t := range c.targets {
		if c.isPeer(t) && t.isResponsive(now) {
			cards = append(cards, t.card)
		}
	}
	return cards
}

// Rivals returns one reachable member of each other cluster with the same name, if this node is a
// member.
func (c *Core) Rivals() (rivals []Card) {
	for _, t := range c.targets {
		if c.self.Cluster == "" || !c.isPeer(t) || t.failure != "" || t.card.Closed || t.card.Fenced {
			continue
		}
		of := t.card.Cluster
		if of != "" && of != c.self.Cluster && !slices.ContainsFunc(rivals, func(r Card) bool { return r.Cluster == of }) {
			rivals = append(rivals, *t.card)
		}
	}
	return rivals
}

// Addresses returns the number of addresses being called.
func (c *Core) Addresses() int { return len(c.targets) }
