package discovery

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// MaxAddresses bounds the addresses that a node knows. Half of them may be listed.
const MaxAddresses = 256

const (
	maxCalls     = 32 // at a time
	maxWeakCalls = 4  // of these, to addresses that only an Unproven hint stands for

	// The pauses between two calls to an address.
	leastPause  = 10 * time.Millisecond // when there is news
	seekPause   = 300 * time.Millisecond
	memberPause = 5 * time.Second
	fellowPause = 30 * time.Second // between members of one cluster

	answerLasts = 3 * time.Second  // a node counts as there for so long after a call that it answered
	hintLasts   = 10 * time.Second // a member that was heard and does not answer holds a founding up for so long
	forgetAfter = time.Minute      // an address that is not listed, not suggested and silent
)

// Hint says how much is known of an address that is suggested.
type Hint uint8

const (
	// Unproven may come from a stranger. It costs calls, and holds nothing up.
	Unproven Hint = iota
	// OfNode comes from a node of this name. A founding waits for the first call.
	OfNode
	// OfMember comes from a member. A founding waits for an answer.
	OfMember
)

// target is an address that is called.
type target struct {
	addr        string
	listed      bool
	proven      bool          // more than an Unproven hint stands for it
	wanted      time.Duration // when it was last suggested, or a peer answered
	memberUntil time.Duration // until then a member is taken to be there, unless a later call is answered

	calling bool
	urgent  bool          // there is news for it, or of it
	called  time.Duration // when the last call began
	failure string        // of the last call that ended
	card    *Card         // the last answer; nil for none
	asked   time.Duration // when the call began that card answered
}

func (t *target) answers(now time.Duration) bool { return t.card != nil && now-t.asked < answerLasts }

func (t *target) tried() bool { return t.card != nil || t.failure != "" }

func (c *Core) find(addr string) (int, bool) {
	return slices.BinarySearchFunc(c.targets, addr, func(t *target, addr string) int { return strings.Compare(t.addr, addr) })
}

// Suggest adds an address to those that are called.
func (c *Core) Suggest(now time.Duration, addr string, hint Hint) { c.suggest(now, addr, hint) }

// suggest returns nil for this node's own address, and for one that is malformed or finds no room.
func (c *Core) suggest(now time.Duration, addr string, hint Hint) *target {
	i, known := c.find(addr)
	if !known {
		if addr == c.self.Addr || !validAddr(addr) || len(c.targets) == MaxAddresses && !c.evict(hint) {
			return nil
		}
		i, _ = c.find(addr)
		c.targets = slices.Insert(c.targets, i, &target{addr: addr})
	}
	t := c.targets[i]
	t.wanted, t.proven = now, t.proven || hint != Unproven
	if hint == OfMember {
		t.memberUntil = now + hintLasts
	}
	return t
}

// evict drops the oldest address at which no peer answers. A stranger's hint displaces only its like.
func (c *Core) evict(hint Hint) bool {
	oldest := -1
	for i, t := range c.targets {
		kept := t.listed || t.calling || c.isPeer(t) && t.failure == "" || t.proven && hint == Unproven
		if !kept && (oldest < 0 || t.wanted < c.targets[oldest].wanted) {
			oldest = i
		}
	}
	if oldest >= 0 {
		c.targets = slices.Delete(c.targets, oldest, oldest+1)
	}
	return oldest >= 0
}

// List replaces what seeds and DNS say.
func (c *Core) List(now time.Duration, l Listing) {
	for _, t := range c.targets {
		t.listed = false
	}
	for i, addr := range l.Addrs {
		if i == MaxAddresses/2 {
			l.Blind = "seeds and DNS list more addresses than a node can call"
			break
		}
		if t := c.suggest(now, addr, OfNode); t != nil {
			t.listed = true
		} else if addr != c.self.Addr {
			l.Unknown = append(slices.Clip(l.Unknown), addr)
		}
	}
	c.listing = l
}

// Due returns the addresses to call now. Each call ends in Answered or Failed.
func (c *Core) Due(now time.Duration) (addrs []string) {
	c.targets = slices.DeleteFunc(c.targets, func(t *target) bool { return !t.listed && !t.calling && now-t.wanted > forgetAfter })
	var due []*target
	calls, weak := 0, 0
	count := func(t *target) {
		if calls++; !t.proven {
			weak++
		}
	}
	for _, t := range c.targets {
		if t.calling {
			count(t)
		} else if !t.tried() || now-t.called >= c.pause(t) {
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

func (c *Core) pause(t *target) time.Duration {
	switch {
	case t.urgent:
		return leastPause
	case c.self.Cluster == "":
		return seekPause
	case t.failure == "" && t.card.Cluster == c.self.Cluster:
		return fellowPause
	}
	return memberPause
}

// hurry has every peer called soon.
func (c *Core) hurry() {
	for _, t := range c.targets {
		t.urgent = t.urgent || c.isPeer(t)
	}
}

// Answered ends a call with the card of the other side.
func (c *Core) Answered(now time.Duration, addr string, card Card) {
	i, _ := c.find(addr) // an address stays while it is called
	t := c.targets[i]
	t.calling, t.failure, t.card, t.asked = false, "", &card, t.called
	if t.asked > t.memberUntil-hintLasts {
		t.memberUntil = 0
	}
	if c.isPeer(t) {
		t.proven = true
		c.meet(now, &card)
	}
}

// Failed ends a call that got no answer.
func (c *Core) Failed(addr string, why error) {
	i, _ := c.find(addr)
	c.targets[i].calling, c.targets[i].failure = false, why.Error()
}

// Called takes the card of a node that calls. The age of such a card is not known, so its news only cause a call back.
func (c *Core) Called(now time.Duration, card Card) {
	if card.Name != c.self.Name {
		return
	}
	if t := c.meet(now, &card); t != nil && t.failure == "" && (t.card == nil || !t.card.same(&card)) {
		t.urgent = true
	}
}

// meet suggests the addresses on a card, and returns the target of its own.
func (c *Core) meet(now time.Duration, card *Card) *target {
	for _, addr := range card.Peers {
		c.suggest(now, addr, OfNode)
	}
	if card.Cluster != "" {
		return c.suggest(now, card.Addr, OfMember)
	}
	return c.suggest(now, card.Addr, OfNode)
}
