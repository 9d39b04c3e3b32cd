package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

// WrongClocks says whose wall clocks may be wrong by a day or more. The others jump by seconds.
type WrongClocks uint8

// What a seed may draw.
const (
	NoClock  WrongClocks = iota
	OneClock             // that of one founder's machine
	AnyClock             // of all machines: the ledger's time may be led away
)

const (
	day = 24 * time.Hour
	// ledAway is more than small jumps and drift add up to, and less than any wrong clock is off.
	ledAway = 12 * time.Hour
	// lateTicks is how many ticks behind its deadline a write may be without an outcome.
	lateTicks = 10
)

// drawClocks draws from a source of its own.
func drawClocks(r *rand.Rand, p *Plan) {
	if p.Clocks = pick(r, NoClock, OneClock, OneClock, AnyClock); p.Clocks != NoClock {
		p.Rate[ClockJump] = 0.05 + 0.2*r.Float64()
	}
}

// clocks is what a world knows of the time of day.
type clocks struct {
	passed  time.Duration // at once, after the heal
	excused bool          // a clock that was ahead has led without another one to compare it with
}

// wallClock is a machine's time of day. Its monotonic clock is replica.clock.
type wallClock struct {
	bad           bool // it may be wrong
	jumped, wrong time.Duration
}

// timeOfDay is what a right clock shows.
func (w *World) timeOfDay() time.Time { return time.Unix(0, int64(epoch+w.now+w.clocks.passed)) }

func (r *replica) wallTime() time.Time { return r.w.timeOfDay().Add(r.wall.jumped + r.wall.wrong) }

// beginClocks chooses the bad clocks. They may be wrong from the start.
func (w *World) beginClocks() {
	if w.plan.Clocks == NoClock || w.plan.Rate[ClockJump] == 0 {
		return
	}
	one := pick(w.rand, w.nodes...)
	for _, r := range w.nodes {
		if r.wall.bad = r == one || w.plan.Clocks == AnyClock; r.wall.bad {
			w.jump(r)
		}
	}
}

// jump sets a machine's wall clock.
func (w *World) jump(r *replica) {
	w.fault(ClockJump)
	r.wall.jumped = w.upTo(8*time.Second) - 4*time.Second
	if r.wall.bad {
		r.wall.wrong = pick(w.rand, 0, 0, day, 3650*day, -day, -3650*day, -epoch)
	}
	w.tell("the clock of node %d is off by %v", r.id, r.wall.jumped+r.wall.wrong)
}

// excuseClock is called after each turn, in which alone entries get their times. A leader that knows no other voter's clock has to go
// by its own.
func (r *replica) excuseClock() {
	if r.wall.wrong <= 0 {
		return
	}
	if soft, _, _ := r.node.Glance(); soft.Role == raft.Leader && r.node.Clock().Others == 0 {
		r.w.clocks.excused = true
	}
}

// timedWrite is a write that must get an outcome, also when its client has stopped waiting.
type timedWrite struct {
	*attempt
	deadline time.Time
	late     int // ticks since
}

// checkClocks is called after each tick: no write outlasts its deadline, and one wrong clock does not lead the ledger's time away.
func (r *replica) checkClocks() {
	w, o := r.w, &r.observed
	o.writes = slices.DeleteFunc(o.writes, func(x timedWrite) bool {
		_, _, done := x.asked.Outcome()
		return done
	})
	for i := range o.writes {
		if x := &o.writes[i]; r.clock().After(x.deadline) {
			if x.late++; x.late > lateTicks {
				w.violated("attempt %d at node %d has no outcome %d ticks behind its deadline", x.number, r.id, x.late)
			}
		}
	}
	if ahead := r.node.Ledger().Time().Sub(w.timeOfDay()); ahead > ledAway && w.plan.Clocks != AnyClock && !w.clocks.excused {
		w.violated("one wrong clock has led the ledger's time %v ahead, at node %d", ahead, r.id)
	}
}

// sealedByAge says whether the writes of the heal are in segments, for which nobody has asked. The clocks are right by then, and the
// ledger's time may be years ahead. settleStore expects the same of uploads.
func (w *World) sealedByAge() bool {
	return slices.ContainsFunc(w.nodes, func(r *replica) bool {
		return r.node != nil && r.node.Ledger().Unsealed([]byte("healed/"), []byte("healed0")) == 0
	})
}
