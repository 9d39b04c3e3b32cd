package mutations

// failovers are those of the loss of a region.
func failovers() []Mutation {
	plant := func(name, what, file, old, wrong string) Mutation {
		return Mutation{Bug: 111, Name: name, What: what, Edits: []Edit{{File: "internal/cluster/failover/" + file, Old: old, New: wrong}},
			Tests: []string{"./internal/cluster/failover", "./internal/test/sim/regional"}, Unseen: "its worlds have no regions; those of sim/regional do"}
	}
	return []Mutation{
		plant("failover-by-half", "half of the replicas make a ledger", "rule.go",
			"2*len(r.without(some)) < len(r)", "2*len(r.without(some)) <= len(r)"),
		plant("failover-decided-anew", "an attempt ignores what was accepted", "rule.go", "d = s.accepted()", "d = nil"),
		plant("fence-forgotten", "a fence ends with the process", "acceptor.go", "a.unsaved = true", "a.unsaved = false"),
		plant("woken-unasked", "a leader that wakes takes writes before it has asked the other regions", "gate.go",
			"a.Halted() || !g.asked.Load() || g.slept(now)", "a.Halted()"),
		plant("lease-ignored", "a fail-over does not wait for the leader's lease", "acceptor.go", "r.Lease == 0", "r.Lease >= 0"),
	}
}
