package discovery

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// MaxAddresses limits the addresses that a node tracks. At most half may come from a Listing.
const MaxAddresses = 256

const (
	maxCalls     = 32 // concurrent calls
	maxWeakCalls = 4  // concurrent calls to addresses with only an Unproven hint

	// Intervals between calls to an address.
	urgentPause      = 10 * time.Millisecond // after a state change
	seekPause        = 300 * time.Millisecond
	memberPause      = 5 * time.Second
	sameClusterPause = 30 * time.Second // between members of one cluster

	responseTTL   = 3 * time.Second  // how long a node is considered up after a successful call
	memberHintTTL = 10 * time.Second // how long a detected but unresponsive member blocks a bootstrap
	forgetAfter   = time.Minute      // for an address that is unlisted, not suggested and unresponsive
)

// A Hint describes the source of a suggested address.
type Hint uint8

const (
	// Unproven may come from an unknown peer. It causes calls but blocks nothing.
	Unproven Hint = iota
	// OfNode comes from a node with this cluster name. A bootstrap waits for the first call.
	OfNode
	// OfMember comes from a member. A bootstrap waits for a response.
	OfMember
)

// A target is an address to call.
type target struct {
	addr        string
	listed      bool
	proven      bool          // has a hint stronger than Unproven
	wanted      time.Duration // when it was last suggested or a peer responded
	memberUntil time.Duration // assume a member is there until then, unless a later call succeeds

	calling bool
	urgent  bool          // its state or this node's has changed
	called  time.Duration // when the last call started
	failure string        // error of the last completed call
	card    *Card         // the last response, or nil
	asked   time.Duration // when the call that returned card started
}

func (t *target) isResponsive(now time.Duration) bool {
	return t.card != nil && now-t.asked < responseTTL
}

func (t *target) wasTried() bool { return t.card != nil || t.failure != "" }

func (c *Core) findTarget(addr string) (int, bool) {
	return slices.BinarySearchFunc(c.targets, addr, func(t *target, addr string) int { return strings.Compare(t.addr, addr) })
}

// Suggest adds an address to call.
func (c *Core) Suggest(now time.Duration, addr string, hint Hint) { c.addTarget(now, addr, hint) }

// addTarget returns the target for addr, and creates it if necessary. It returns nil if addr is
// this node's own address or is malformed, or if the list of targets is full.
func (c *Core) addTarget(now time.Duration, addr string, hint Hint) *target {
	i, known := c.findTarget(addr)
	if !known {
		if addr == c.self.Addr || !isValidAddr(addr) || (len(c.targets) == MaxAddresses && !c.evictTarget(hint)) {
			return nil
		}
		i, _ = c.findTarget(addr)
		c.targets = slices.Insert(c.targets, i, &target{addr: addr})
	}
	t := c.targets[i]
	t.wanted, t.proven = now, t.proven || hint != Unproven
	if hint == OfMember {
		t.memberUntil = now + memberHintTTL
	}
	return t
}

// evictTarget drops the oldest address without a responsive peer. An Unproven hint displaces only
// unproven addresses.
func (c *Core) evictTarget(hint Hint) bool {
	oldest := -1
	for i, t := range c.targets {
		kept := t.listed || t.calling || (c.isPeer(t) && t.failure == "") || (t.proven && hint == Unproven)
		if !kept && (oldest < 0 || t.wanted < c.targets[oldest].wanted) {
			oldest = i
		}
	}
	if oldest >= 0 {
		c.targets = slices.Delete(c.targets, oldest, oldest+1)
	}
	return oldest >= 0
}

// List replaces the seeds and DNS results.
func (c *Core) List(now time.Duration, l Listing) {
	for _, t := range c.targets {
		t.listed = false
	}
	for i, addr := range l.Addrs {
		if i == MaxAddresses/2 {
			l.Blind = "seeds and DNS list more addresses than a node can call"
			break
		}
		if t := c.addTarget(now, addr, OfNode); t != nil {
			t.listed = true
		} else if addr != c.self.Addr {
			l.Unknown = append(slices.Clip(l.Unknown), addr)
		}
	}
	c.listing, c.isListed = l, true
}

// Due returns the addresses to call now. The caller must end each call with Answered or Failed.
func (c *Core) Due(now time.Duration) (addrs []string) {
	c.targets = slices.DeleteFunc(c.targets, func(t *target) bool { return !t.listed && !t.calling && now-t.wanted > forgetAfter })
	var due []*target
	calls, weak := 0, 0
	count := func(t *target) {
		calls++
		if !t.proven {
			weak++
		}
	}
	for _, t := range c.targets {
		if t.calling {
			count(t)
		} else if !t.wasTried() || now-t.called >= c.callInterval(t) {
			due = append(due, t)
		}
	}
	slices.SortStableFunc(due, func(a, b *target) int { return cmp.Compare(a.called, b.called) })
	for _, t := range due {
		if calls < maxCalls && (t.proven || weak < maxWeakCalls) {
			count(t)
			t.calling, t.urgent, t.called = true, false, now
			addrs = append(addrs, t.addr)
		}
	}
	return addrs
}

func (c *Core) callInterval(t *target) time.Duration {
	switch {
	case t.urgent:
		return urgentPause
	case c.self.Cluster == "":
		return seekPause
	case t.failure == "" && t.card.Cluster == c.self.Cluster:
		return sameClusterPause
	}
	return memberPause
}

// expediteCalls schedules an early call to every peer.
func (c *Core) expediteCalls() {
	for _, t := range c.targets {
		t.urgent = t.urgent || c.isPeer(t)
	}
}

// Answered completes a call with the peer's card.
func (c *Core) Answered(now time.Duration, addr string, card Card) {
	i, _ := c.findTarget(addr) // a target is never removed during a call
	t := c.targets[i]
	t.calling, t.failure, t.card, t.asked = false, "", &card, t.called
	if t.asked > t.memberUntil-memberHintTTL {
		t.memberUntil = 0
	}
	if c.isPeer(t) {
		t.proven = true
		c.suggestFromCard(now, &card)
	}
}

// Failed completes a call that got no response.
func (c *Core) Failed(addr string, why error) {
	i, _ := c.findTarget(addr)
	c.targets[i].calling, c.targets[i].failure = false, why.Error()
}

// Called handles the card of an incoming call. The card's age is unknown, so a changed card only
// makes this node call the sender back.
func (c *Core) Called(now time.Duration, card Card) {
	if card.Name != c.self.Name {
		return
	}
	if t := c.suggestFromCard(now, &card); t != nil && t.failure == "" && (t.card == nil || !t.card.hasSameState(&card)) {
		t.urgent = true
	}
}

// suggestFromCard suggests the addresses on a card and returns the target for the card's own
// address.
func (c *Core) suggestFromCard(now time.Duration, card *Card) *target {
	for _, addr := range card.Peers {
		c.addTarget(now, addr, OfNode)
	}
	if card.Cluster != "" {
		return c.addTarget(now, card.Addr, OfMember)
	}
	return c.addTarget(now, card.Addr, OfNode)
}
