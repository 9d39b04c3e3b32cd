package node

import "github.com/scribe-ledger/scribe/raft"

// A fitness states how well a voter could lead. Lower is better. Every choice of a successor uses it.
//
// It never affects elections, because an unfit member may have the only complete log. A leader hands over
// by itself only to a voter that would not have the same reason to, so leadership does not circle.
type fitness uint8

const (
	fitnessSound   fitness = iota
	fitnessSuspect         // it has recently given up leadership, or has not caught up since it started
	fitnessLagging         // a transfer must first wait for it to catch up
	fitnessSlow            // its syncs take seconds, but complete

	// A leader that can continue does not hand over to the following.
	fitnessUnknown  // it has not reported in this term
	fitnessFull     // it can still append small entries, and apply them
	fitnessImpaired // see impairmentMonitor
	fitnessFrozen
	fitnessAbsent // it is silent, has lost entries or needs a snapshot
)

// canLead reports whether a voter is known to append, apply and flush.
func (f fitness) canLead() bool { return f <= fitnessSlow }

// isFrozen reports whether the disk has stalled for longer than a slow sync takes.
func (s diskSpeed) isFrozen() bool { return s.isStalled && s.peak >= 2*minStallTime }

// fitnessOf returns the fitness of one of this leader's peers.
func (d *memberDisks) fitnessOf(st *raft.Status, p raft.PeerStatus) fitness {
	r, hasReported := d.reports[p.ID]
	switch {
	case !p.Active || p.Lost || p.NeedsSnapshot:
		return fitnessAbsent
	case !hasReported:
		return fitnessUnknown
	case r.speed.isFrozen():
		return fitnessFrozen
	case r.low:
		return fitnessFull
	case r.speed.isImpaired:
		return fitnessImpaired
	case r.speed.isStalled:
		return fitnessSlow
	case p.Match+readyLag < st.Commit:
		return fitnessLagging
	case r.speed.isSuspect:
		return fitnessSuspect
	}
	return fitnessSound
}

// A successor is a voter that could receive the leadership.
type successor struct {
	id      uint64
	match   uint64
	fitness fitness
	report  diskReport
}

// listSuccessors returns the other voters that keep their votes.
func (d *memberDisks) listSuccessors(st *raft.Status) (out []successor) {
	for _, p := range st.Peers {
		m, ok := st.Members.Get(p.ID)
		keepsVote := m.Role == raft.Voter || m.Role == raft.IncomingVoter
		if ok && keepsVote && !p.Lost {
			out = append(out, successor{id: p.ID, match: p.Match, fitness: d.fitnessOf(st, p), report: d.reports[p.ID]})
		}
	}
	return out
}

// pickSuccessor returns the fittest voter that is suitable, and of those the most up to date. Its id is 0
// if there is none.
func (d *memberDisks) pickSuccessor(st *raft.Status, isSuitable func(successor) bool) (best successor) {
	for _, s := range d.listSuccessors(st) {
		isBetter := best.id == 0 || s.fitness < best.fitness || (s.fitness == best.fitness && s.match > best.match)
		if isBetter && isSuitable(s) {
			best = s
		}
	}
	return best
}

// bestSuccessor is pickSuccessor for a leader that must hand over, however unfit the voters are.
func (d *memberDisks) bestSuccessor(st *raft.Status) successor {
	return d.pickSuccessor(st, func(successor) bool { return true })
}
