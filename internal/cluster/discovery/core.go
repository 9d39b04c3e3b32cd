package discovery

import (
	"slices"
	"time"
)

// Core is one node's view of the others, and its part in a founding.
type Core struct {
	self    Card
	targets []*target // ascending by address; at most MaxAddresses
	listing Listing

	draft   *Proposal // what this node will propose if all still back it; nil for none
	drafted time.Duration
}

// Listing is what seeds and DNS say at one time.
type Listing struct {
	// Addrs have one node each, which may be down.
	Addrs []string
	// Unknown are names that stand for a node, and have no address now.
	Unknown []string
	// Blind says why the listing cannot be relied on; then nothing is founded. Empty when it can.
	Blind string
}

// NewCore begins with a node's own card, whose State is durable. Nothing is founded before the first call of List.
func NewCore(self Card) *Core {
	return &Core{self: self, listing: Listing{Blind: "the other nodes have not been looked up yet"}}
}

// maxPeers bounds the addresses on a card.
const maxPeers = 64

// Card is what this node shows now.
func (c *Core) Card() Card {
	card := c.self
	for _, t := range c.targets {
		if c.isPeer(t) && t.failure == "" && len(card.Peers) < maxPeers && !slices.Contains(card.Peers, t.card.Addr) {
			card.Peers = append(card.Peers, t.card.Addr)
		}
	}
	return card
}

// Recorded says that the state of a Step is durable.
func (c *Core) Recorded(s State) {
	c.self.State, c.draft = s, nil
	c.hurry()
}

// Joined says that this node is a member from now on. Next is not called any more.
func (c *Core) Joined(cluster string, id, instance uint64) {
	c.self.Cluster, c.self.NodeID, c.self.State = cluster, id, State{Instance: instance}
	c.hurry()
}

// isPeer says that another node of this name was the last to answer at an address.
func (c *Core) isPeer(t *target) bool {
	return t.card != nil && t.card.Name == c.self.Name && (t.card.Instance != c.self.Instance || t.card.Addr != c.self.Addr)
}

// peers are the cards of the other nodes of this name that answer. A node with several addresses is there several times.
func (c *Core) peers(now time.Duration) (cards []*Card) {
	for _, t := range c.targets {
		if c.isPeer(t) && t.answers(now) {
			cards = append(cards, t.card)
		}
	}
	return cards
}

// Rivals has one member of each other cluster of this name that a member hears.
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

// Addresses counts the addresses that are called.
func (c *Core) Addresses() int { return len(c.targets) }
