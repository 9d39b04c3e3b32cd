package discovery

import (
	"slices"
	"time"
)

const (
	// BeaconPause is the minimum time between a node's beacons, regardless of what it receives.
	BeaconPause = 100 * time.Millisecond
	// idlePause is the time between beacons once eagerFor has passed and no peer is waiting for
	// one.
	idlePause = time.Second
	eagerFor  = 3 * time.Second
	// maxSenders limits the processes whose counters are remembered.
	maxSenders = 256
)

// Beacons creates and validates one process's datagrams. A beacon must pass two checks. It must
// echo the receiver's incarnation, which proves that the beacon was created after the receiver
// started. Its counter must also be the highest seen from its sender. Replays are thus detected
// without clocks. No reply is ever sent to a datagram's source address.
type Beacons struct {
	own     beacon
	draw    func() uint64
	senders []sender // least recently seen first
	sent    time.Duration
	awaited bool // a peer is waiting for this node's beacon
}

type sender struct {
	incarnation, counter uint64
	confirmed            bool // one of its beacons echoed this process's current incarnation
}

// NewBeacons starts an incarnation of the node with raft address addr. draw must never repeat a
// value.
func NewBeacons(name, addr string, draw func() uint64) *Beacons {
	return &Beacons{own: beacon{name: hashName(name), incarnation: draw(), addr: addr}, draw: draw, sent: -idlePause}
}

// Joined marks future beacons as coming from a member.
func (b *Beacons) Joined() { b.own.member = true }

// Due returns the datagram to send now, or nil. keys has at most four elements.
func (b *Beacons) Due(now time.Duration, keys [][]byte) []byte {
	pause := idlePause
	if b.awaited || now < eagerFor {
		pause = BeaconPause
	}
	if now-b.sent < pause {
		return nil
	}
	b.sent, b.awaited = now, false
	b.own.counter++
	b.own.echoes = b.own.echoes[:0]
	for _, s := range b.senders[max(0, len(b.senders)-maxEchoes):] {
		b.own.echoes = append(b.own.echoes, s.incarnation)
	}
	return b.own.encode(keys)
}

// Receive validates a datagram. If it is Accepted, addr is a suggested address.
func (b *Beacons) Receive(data []byte, keys [][]byte) (addr string, hint Hint, v Verdict) {
	got, v := decode(data, b.own.name, keys)
	if v != Accepted {
		return "", Unproven, v
	}
	if got.incarnation == b.own.incarnation {
		return "", Unproven, Own
	}
	var confirmed bool
	if i := slices.IndexFunc(b.senders, func(s sender) bool { return s.incarnation == got.incarnation }); i >= 0 {
		if got.counter <= b.senders[i].counter {
			return "", Unproven, Replayed
		}
		confirmed = b.senders[i].confirmed
		b.senders = slices.Delete(b.senders, i, i+1)
	} else if len(b.senders) == maxSenders {
		b.evictSender()
	}
	fresh := slices.Contains(got.echoes, b.own.incarnation)
	b.senders = append(b.senders, sender{got.incarnation, got.counter, confirmed || fresh})
	b.awaited = b.awaited || !confirmed || (b.own.member && !got.member)
	switch {
	case !fresh:
		return "", Unproven, Unconfirmed
	case len(keys) == 0:
		return got.addr, Unproven, Accepted
	case got.member:
		return got.addr, OfMember, Accepted
	}
	return got.addr, OfNode, Accepted
}

// evictSender forgets the least recently seen sender. That sender's old beacons could then be
// replayed, so evictSender starts a new incarnation to invalidate them.
func (b *Beacons) evictSender() {
	if b.senders[0].confirmed {
		b.own.incarnation = b.draw()
		for i := range b.senders {
			b.senders[i].confirmed = false
		}
	}
	b.senders = slices.Delete(b.senders, 0, 1)
}
