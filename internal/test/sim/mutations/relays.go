package mutations

// relayMutations covers relaying entries to remote regions (bugs 15, 16, 112).
func relayMutations() []Mutation {
	return []Mutation{
		{Bug: 15, Name: "relay-uncommitted", What: "a relay forwards uncommitted entries",
			Edits: []Edit{{File: "raft/relay.go", In: "func (c *Core) sendRelayMessages(",
				Old: "n.next, c.log.commit)", New: "n.next, c.log.last())"}},
			Tests: []string{"./raft"}},
		{Bug: 16, Name: "relay-match-of-leader",
			What: "a leader assumes that a relayed learner has all committed entries",
			Edits: []Edit{{File: "raft/region.go", In: "func (c *Core) onRelayReport(",
				Old: "max(p.match, m.Index)", New: "c.log.commit"}},
			Tests: []string{"./raft"}},
		{Bug: 112, Name: "relay-never-replaced", What: "a failing relay is never replaced",
			Edits: []Edit{{File: "raft/region.go", In: "func (r *region) chooseRelay(",
				Old: "r.failing >= timeout", New: "r.failing < 0"}},
			Tests: []string{"./raft"}, SkipSim: noTrafficCheck},
		{Bug: 112, Name: "relay-ignores-gap", What: "a relay does not resend lost entries",
			Edits: []Edit{{File: "raft/relay.go", In: "func (r *relaySet) onRelayRequest(",
				Old: " || (m.Reject && m.Context == n.epoch)", New: ""}},
			Tests: []string{"./raft"}},
		{Bug: 112, Name: "relay-not-waited-for",
			What: "a node fetches from another region a segment that its relay is still fetching",
			Edits: []Edit{{File: "internal/cluster/catchup/segment.go", In: "func (s *Copier) handleChunk(",
				Old: "r.to == s.activeRelay()", New: "r.to == nil"}},
			Tests: []string{"./internal/cluster/catchup"}, SkipSim: noTrafficCheck},
	}
}
