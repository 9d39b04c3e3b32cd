package mutations

// restartMutations covers restarts and restores (bugs 66, 67).
func restartMutations() []Mutation {
	return []Mutation{
		{Bug: 66, Name: "commit-forgotten",
			What: "startup ignores the commit hint and uses only the commit index in the log",
			Edits: []Edit{{File: "internal/cluster/node/commithint.go", In: "func (h *commitHint) readCommitIndex(",
				Old: "!ok || at.Index <= known", New: "!ok || at.Index > 0"}},
			Tests: []string{"./internal/cluster/node"}, SkipSim: linearizableReads},
		{Bug: 66, Name: "acknowledged-before-applied",
			What: "a follower acknowledges a write that only its peers have, and denies it after a restart",
			Edits: []Edit{{File: "internal/cluster/node/forwarder.go", In: "func (fw *forwarder) isAppliedLocally(",
				Old: "r.FirstSeq+r.Count <= fw.ledger.NextSeq()", New: "r != nil"}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 66, Name: "undecided-denied",
			What: "a restarted node denies writes whose commit status it does not know yet",
			Edits: []Edit{{File: "internal/cluster/node/undecided.go", In: "func (u *undecidedWrites) checkRange(",
				Old: "u.lifecycle.caughtUp.Load() ||", New: "true ||"}},
			Tests: []string{"./internal/cluster/node"}, SkipSim: linearizableReads},
		{Bug: 67, Name: "backup-taken", What: "a restored ledger uses the backup as its own archive",
			Edits: []Edit{{File: "tier/readonlystore.go", In: "func (t *Daemon) readOnlyReason(",
				Old: "case t.opts.Backup:", New: "case t.opts.Backup && t.opts.Private:"}},
			Tests: []string{"./tier", "./internal/cluster/node"}, SkipSim: "it restores from the archive that it continues to use"},
	}
}
