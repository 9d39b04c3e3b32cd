package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// WrongClocks selects the wall clocks that may be wrong by a day or more. The others jump by
// seconds.
type WrongClocks uint8

// Values of WrongClocks.
const (
	NoClock  WrongClocks = iota
	OneClock             // the clock of one initial member
	AnyClock             // any clock, so the ledger time may be wrong too
)

const (
	day = 24 * time.Hour
	// maxLedgerSkew exceeds the sum of small jumps and drift, and is below the error of any wrong
	// clock.
	maxLedgerSkew = 12 * time.Hour
	// lateTicks is the number of ticks by which a write may outlast its deadline.
	lateTicks = 10
)

// drawClocks selects the clock faults from its own random source.
func drawClocks(r *rand.Rand, p *Plan) {
	p.Clocks = pick(r, NoClock, OneClock, OneClock, AnyClock)
	if p.Clocks != NoClock {
		p.Rate[ClockJump] = 0.05 + 0.2*r.Float64()
	}
}

// clocks is the wall clock state of a world.
type clocks struct {
	skipped time.Duration // time skipped after the heal
	excused bool          // a leader's clock was ahead, with no other clock to compare it to
}

// A wallClock is a machine's time of day. Its monotonic clock is replica.clock.
type wallClock struct {
	bad           bool // may be wrong by a day or more
	jumped, wrong time.Duration
}

// timeOfDay returns the true wall time.
func (w *World) timeOfDay() time.Time { return time.Unix(0, int64(epoch+w.now+w.clocks.skipped)) }

func (r *replica) wallTime() time.Time { return r.w.timeOfDay().Add(r.wall.jumped + r.wall.wrong) }

// initClocks selects the bad clocks, which may be wrong from the start.
func (w *World) initClocks() {
	if w.plan.Clocks == NoClock || w.plan.Rate[ClockJump] == 0 {
		return
	}
	one := pick(w.rand, w.nodes...)
	for _, r := range w.nodes {
		r.wall.bad = r == one || w.plan.Clocks == AnyClock
		if r.wall.bad {
			w.jumpClock(r)
		}
	}
}

// jumpClock steps a machine's wall clock.
func (w *World) jumpClock(r *replica) {
	w.countFault(ClockJump)
	r.wall.jumped = w.upTo(8*time.Second) - 4*time.Second
	if r.wall.bad {
		r.wall.wrong = pick(w.rand, 0, 0, day, 3650*day, -day, -3650*day, -epoch)
	}
	w.traceFault("the clock of node %d is off by %v", r.id, r.wall.jumped+r.wall.wrong)
}

// excuseClock exempts a leader from the clock check if it knows no other voter's clock, because
// such a leader has to trust its own. It is called after each Raft loop turn, the only step that
// timestamps entries.
func (r *replica) excuseClock() {
	if r.wall.wrong <= 0 {
		return
	}
	if soft, _, _ := r.node.Driver().QuickProbe(); soft.Role == raft.Leader && r.node.Clock().Others == 0 {
		r.w.clocks.excused = true
	}
}

// A timedWrite is a write that must complete even if its client has stopped waiting.
type timedWrite struct {
	*attempt
	deadline time.Time
	late     int // ticks since the deadline
}

// checkClocks checks after each tick that no write outlasts its deadline and that a single wrong
// clock has not skewed the ledger time.
func (r *replica) checkClocks() {
	w, o := r.w, &r.observed
	o.writes = slices.DeleteFunc(o.writes, func(x timedWrite) bool {
		_, _, done := x.request.Outcome()
		return done
	})
	for i := range o.writes {
		if x := &o.writes[i]; r.clock().After(x.deadline) {
			x.late++
			if x.late > lateTicks {
				w.failf("attempt %d at node %d has no outcome %d ticks after its deadline", x.number, r.id, x.late)
			}
		}
	}
	if ahead := r.node.Ledger().Time().Sub(w.timeOfDay()); ahead > maxLedgerSkew && w.plan.Clocks != AnyClock && !w.clocks.excused {
		w.failf("a single wrong clock moved the ledger time %v ahead on node %d", ahead, r.id)
	}
}

// sealedByAge reports whether the writes of the heal phase were sealed without an explicit request.
// By then the clocks are correct, but the ledger time may be years ahead. Likewise, settleStore
// expects uploads to happen without a request.
func (w *World) sealedByAge() bool {
	return slices.ContainsFunc(w.nodes, func(r *replica) bool {
		return r.node != nil && r.node.Ledger().Unsealed([]byte("healed/"), []byte("healed0")) == 0
	})
}
