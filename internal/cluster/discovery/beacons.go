package discovery

import (
	"slices"
	"time"
)

const (
	// BeaconPause is the least time between two beacons of a node, whatever it receives.
	BeaconPause = 100 * time.Millisecond
	// idlePause is that time from eagerFor after the start on, while nobody waits to hear this node.
	idlePause = time.Second
	eagerFor  = 3 * time.Second
	// maxSenders bounds the processes whose counters are remembered.
	maxSenders = 256
)

// Beacons makes and judges the datagrams of one process. A beacon counts only if it echoes the receiver's life, which proves that it
// was made after the receiver started, and if its counter is the highest of its sender. So no clock is needed to tell a replay.
// Nothing is ever sent to where a datagram came from.
type Beacons struct {
	own     beacon
	draw    func() uint64
	senders []sender // the one that was heard last is last
	sent    time.Duration
	awaited bool // somebody waits to hear this node
}

type sender struct {
	life, counter uint64
	confirmed     bool // one of its beacons has echoed the present life of this process
}

// NewBeacons begins a life of the node with a raft address. draw gives numbers that never come twice.
func NewBeacons(name, addr string, draw func() uint64) *Beacons {
	return &Beacons{own: beacon{name: hashName(name), life: draw(), addr: addr}, draw: draw, sent: -idlePause}
}

// Joined has the beacons say that this node is a member.
func (b *Beacons) Joined() { b.own.member = true }

// Due returns the datagram to send now; nil for none. There are at most four keys.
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
		b.own.echoes = append(b.own.echoes, s.life)
	}
	return b.own.encode(keys)
}

// Receive judges a datagram. One that is Accepted suggests an address.
func (b *Beacons) Receive(data []byte, keys [][]byte) (addr string, hint Hint, v Verdict) {
	got, v := decode(data, b.own.name, keys)
	if v != Accepted {
		return "", Unproven, v
	}
	if got.life == b.own.life {
		return "", Unproven, Own
	}
	var confirmed bool
	if i := slices.IndexFunc(b.senders, func(s sender) bool { return s.life == got.life }); i >= 0 {
		if got.counter <= b.senders[i].counter {
			return "", Unproven, Replayed
		}
		confirmed = b.senders[i].confirmed
		b.senders = slices.Delete(b.senders, i, i+1)
	} else if len(b.senders) == maxSenders {
		b.evict()
	}
	fresh := slices.Contains(got.echoes, b.own.life)
	b.senders = append(b.senders, sender{got.life, got.counter, confirmed || fresh})
	b.awaited = b.awaited || !confirmed || b.own.member && !got.member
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

// evict forgets the sender that was silent longest. Its beacons could then count again, so a new life makes them all old.
func (b *Beacons) evict() {
	if b.senders[0].confirmed {
		b.own.life = b.draw()
		for i := range b.senders {
			b.senders[i].confirmed = false
		}
	}
	b.senders = slices.Delete(b.senders, 0, 1)
}
