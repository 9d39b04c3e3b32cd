package mutations

// relays are those of the one copy for each region.
func relays() []Mutation {
	const bytes = "it does not count the bytes between regions"
	return []Mutation{
		{Bug: 15, Name: "relay-uncommitted", What: "a relay passes on entries that are not committed",
			Edits: []Edit{{File: "raft/relay.go", In: "func (c *Core) passOn(",
				Old: "n.next, c.log.commit)", New: "n.next, c.log.last())"}},
			Tests: []string{"./raft"}},
		{Bug: 16, Name: "relay-match-of-leader", What: "a leader takes a relayed learner to hold what is committed",
			Edits: []Edit{{File: "raft/region.go", In: "func (c *Core) onFeedReport(",
				Old: "max(p.match, m.Index)", New: "c.log.commit"}},
			Tests: []string{"./raft"}},
		{Bug: 112, Name: "relay-never-replaced", What: "a relay that fails stays the relay",
			Edits: []Edit{{File: "raft/region.go", In: "func (c *Core) chooseRelay(",
				Old: "r.failing >= patience", New: "r.failing < 0"}},
			Tests: []string{"./raft"}, Unseen: bytes},
		{Bug: 112, Name: "relay-ignores-gap", What: "a relay does not send again what was lost",
			Edits: []Edit{{File: "raft/relay.go", In: "func (c *Core) onRelayAsk(",
				Old: " || m.Reject && m.Context == n.epoch", New: ""}},
			Tests: []string{"./raft"}},
		{Bug: 112, Name: "relay-not-waited-for", What: "a neighbour fetches from afar what its relay is still fetching",
			Edits: []Edit{{File: "internal/cluster/catchup/segment.go", In: "func (s *Copier) handleChunk(",
				Old: "r.to == s.relay()", New: "r.to == nil"}},
			Tests: []string{"./internal/cluster/catchup"}, Unseen: bytes},
	}
}
