package signer

import "time"

const (
	// While callers are waiting, rounds start at most maxRoundInterval apart.
	maxRoundInterval = 10 * time.Millisecond
	// readRoundInterval is the shortest interval if no proven write is waiting.
	readRoundInterval = time.Millisecond
	// plainWritesFactor is the interval among mostly plain writes, as a multiple of a round's duration.
	plainWritesFactor = 3

	// maxHold limits how long a checkpoint waits for writers that may never return.
	maxHold = 4 * time.Millisecond
	// returningShare is the part of the usual group of writers that a checkpoint waits for. Waiting for
	// all of them would let the slowest one set the pace.
	returningShare = 0.75
	// maxUnheldWrites is the largest group whose checkpoint never waits. The sync that it would save
	// is not worth the delay.
	maxUnheldWrites = 6
	// ordinaryCongestion is the variation in a network's and a scheduler's delays that idle members show too.
	ordinaryCongestion = 100 * time.Microsecond
	// congestionFactor is the longest round, with its hold, as a multiple of the congestion beyond that.
	congestionFactor = 25
)

// A pacer lets more proven writes share a checkpoint while the members are short of CPU time.
//
// A round costs every member a sync, several messages and a signature check, however few writes it covers.
// If the processors are the bottleneck, fewer rounds therefore raise the throughput. Busy writers form two
// groups that alternate: one waits for its checkpoint while the other, which the last checkpoint has
// released, sends its next writes. The leader signs a checkpoint immediately, and holds it until most of
// that other group has returned. The returning writers thus set the pace, and no processor idles on a timer.
//
// With processors to spare, or with writers that do not return, a hold would only make every writer wait.
// The pacer therefore limits the hold by the first step of a round, in which the leader collects the members'
// roots. That step needs no disk, so its time beyond the fastest recent one is mostly spent in queues
// for a processor. Idle members have no such queues, however slow their links and disks are. A single member
// collects no roots, and never holds a checkpoint.
type pacer struct {
	fastest   time.Duration // the shortest recent time to collect roots; valid if hasSample
	hasSample bool

	// These are moving averages. The values of a single round would make long and short holds alternate.
	congestion time.Duration // the time beyond fastest
	round      time.Duration // the duration of a round, without its hold
	writes     float64       // the proven writes that a round covers
}

// averagedRounds is roughly the number of rounds that a moving average reflects.
const averagedRounds = 16

// addSample moves an average towards a sample.
func addSample[T time.Duration | float64](average *T, sample T) {
	*average += (sample - *average) / averagedRounds
}

// recordWrites records the number of proven writes for which a round has started.
func (p *pacer) recordWrites(writes uint64) { addSample(&p.writes, float64(writes)) }

// recordRoots records how long a round took to collect the roots of a quorum.
func (p *pacer) recordRoots(took time.Duration) {
	if !p.hasSample || took < p.fastest {
		p.fastest, p.hasSample = took, true
	}
	excess := took - p.fastest
	// One stall must not slow down many later rounds.
	addSample(&p.congestion, min(excess, maxRoundInterval))
	// The network may have become slower permanently.
	p.fastest += excess / 1024
}

// recordRound records how long a round took until its checkpoint was applied.
func (p *pacer) recordRound(took time.Duration) { addSample(&p.round, min(took, maxRoundInterval)) }

// hold returns the number of further writes that a checkpoint of the given proven writes waits for, and
// the limit of that wait.
func (p *pacer) hold(writes uint64) (group int64, limit time.Duration) {
	// The averages may describe a load that has ended, so the checkpoint's own writes count too.
	if writes <= 1 || p.writes <= maxUnheldWrites {
		return 0, 0
	}

	forCongestion := congestionFactor*(p.congestion-ordinaryCongestion) - p.round
	return int64(returningShare * p.writes), max(0, min(forCongestion, maxHold))
}

// intervalAmongPlainWrites returns the time between the starts of two rounds if most writes need no proof.
// Rounds compete with those writes for the log and the processors, so they get a fixed share of the time, on a
// fast machine as on a slow one.
func (p *pacer) intervalAmongPlainWrites() time.Duration {
	return min(plainWritesFactor*p.round, maxRoundInterval)
}
