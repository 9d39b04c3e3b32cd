package signer

import "time"

const (
	// While callers are waiting, rounds start at most maxRoundInterval apart.
	maxRoundInterval = 10 * time.Millisecond
	// readRoundInterval is the shortest interval if no proven write is waiting.
	readRoundInterval = time.Millisecond
	// plainWritesFactor is the interval among mostly plain writes, as a multiple of a round's duration.
	plainWritesFactor = 3

	// writesPerRound is the number of writes that justify an interval as long as a round. With fewer
	// writes in a checkpoint, the next round starts as soon as the last has ended.
	writesPerRound = 6
	// ordinaryCongestion is the variation in a network's and a scheduler's delays that idle members show too.
	ordinaryCongestion = 100 * time.Microsecond
	// congestionFactor is the longest interval as a multiple of the congestion beyond that.
	congestionFactor = 25
)

// A pacer lets more proven writes share a checkpoint while the members are short of CPU time.
//
// A round costs every member a sync, several messages and a signature check, however few writes it covers.
// If the processors are the bottleneck, fewer rounds therefore raise the throughput. Otherwise, a pause
// only makes every writer wait, so a fixed interval would limit fast machines and slow disks alike.
//
// The pacer tells the two apart by the first step of a round, in which the leader collects the members'
// roots. That step needs no disk, so its time beyond the fastest recent one is mostly spent in queues
// for a processor. A pause shortens these queues, and thereby limits itself. A single member collects
// no roots, and never pauses.
type pacer struct {
	fastest   time.Duration // the shortest recent time to collect roots; valid if hasSample
	hasSample bool

	// These are moving averages. The values of a single round would make long and short pauses alternate.
	congestion time.Duration // the time beyond fastest
	round      time.Duration // the duration of a round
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

// interval returns the time from the start of the last round to that of the next, for which a number of
// proven writes are waiting.
func (p *pacer) interval(waiting uint64) time.Duration {
	switch waiting {
	case 0:
		return readRoundInterval
	case 1:
		// No other write would share the checkpoint. The averages may describe a load that has ended.
		return 0
	}

	forWrites := time.Duration(float64(p.round) * p.writes / writesPerRound)
	forCongestion := congestionFactor * (p.congestion - ordinaryCongestion)
	return max(0, min(forWrites, forCongestion, maxRoundInterval))
}

// intervalAmongPlainWrites is like interval if most writes need no proof. Rounds compete with those writes
// for the log and the processors, so they get a fixed share of the time, on a fast machine as on a slow one.
func (p *pacer) intervalAmongPlainWrites() time.Duration {
	return min(plainWritesFactor*p.round, maxRoundInterval)
}
