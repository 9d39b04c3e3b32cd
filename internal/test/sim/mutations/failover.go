package mutations

// failoverMutations covers region failover (bug 111).
func failoverMutations() []Mutation {
	return []Mutation{
		{Bug: 111, Name: "failover-by-half", What: "half of the replicas suffice for a failover",
			Edits: []Edit{{File: "internal/cluster/failover/rule.go", In: "func (r memberList) hasMajority(",
				Old: "2*len(r.without(some)) < len(r)", New: "2*len(r.without(some)) <= len(r)"}},
			Tests: []string{"./internal/cluster/failover", "./internal/test/sim/regional"}, SkipSim: noFailover},
		{Bug: 111, Name: "failover-ignores-accepted",
			What: "a failover attempt ignores a previously accepted decision",
			Edits: []Edit{{File: "internal/cluster/failover/rule.go", In: "func (s *survey) makeDecision(",
				Old: "d = s.acceptedDecision()", New: "d = nil"}},
			Tests: []string{"./internal/cluster/failover", "./internal/test/sim/regional"}, SkipSim: noFailover},
		{Bug: 111, Name: "fence-forgotten", What: "a fence is not persisted",
			Edits: []Edit{{File: "internal/cluster/failover/acceptor.go", In: "func (a *Agent) fence(",
				Old: "a.unsaved = true", New: "a.unsaved = false"}},
			Tests: []string{"./internal/cluster/failover", "./internal/test/sim/regional"}, SkipSim: noFailover},
		{Bug: 111, Name: "resumed-without-check",
			What: "a resumed leader accepts writes before querying the other regions",
			Edits: []Edit{{File: "internal/cluster/failover/gate.go", In: "func (a *Agent) Admit(",
				Old: "a.Halted() || !g.asked.Load() || g.hasSlept(now)", New: "a.Halted()"}},
			Tests: []string{"./internal/cluster/failover", "./internal/test/sim/regional"}, SkipSim: noFailover},
		{Bug: 111, Name: "lease-ignored", What: "a failover does not wait for the leader's lease",
			Edits: []Edit{{File: "internal/cluster/failover/acceptor.go", In: "func (a *Agent) buildReport(",
				Old: "r.Lease == 0", New: "r.Lease >= 0"}},
			Tests: []string{"./internal/cluster/failover", "./internal/test/sim/regional"}, SkipSim: noFailover},
	}
}
