package mutations

// restarts are those of starts that go on with what another life, or another ledger, has left: 66 and 67.
func restarts() []Mutation {
	const stale = "its clients read through the barrier"
	return []Mutation{
		{Bug: 66, Name: "commit-forgotten", What: "a start knows as committed what the log's last record says, and no more",
			Edits: []Edit{{File: "internal/cluster/node/committed.go", In: "func (n *Node) recallCommitted(",
				Old: "!ok || at.Index <= known", New: "!ok || at.Index > 0"}},
			Tests: []string{"./internal/cluster/node"}, Unseen: stale},
		{Bug: 66, Name: "answered-before-here", What: "a follower answers with a write that only others have, and denies it after a restart",
			Edits: []Edit{{File: "internal/cluster/node/arrival.go", In: "func (n *Node) arrived(",
				Old: "r.FirstSeq+r.Count <= n.ledger.NextSeq()", New: "r != nil"}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 66, Name: "undecided-denied", What: "a start denies writes of which it does not know whether they are committed",
			Edits: []Edit{{File: "internal/cluster/node/undecided.go", In: "func (n *Node) Undecided(",
				Old: "n.caughtUp.Load() ||", New: "!n.restoring.Load() ||"}},
			Tests: []string{"./internal/cluster/node"}, Unseen: stale},
		{Bug: 67, Name: "backup-taken", What: "a restored ledger takes the backup for its own archive",
			Edits: []Edit{{File: "tier/readonlystore.go", In: "func (t *Daemon) readOnlyReason(",
				Old: "case t.opts.Backup:", New: "case t.opts.Backup && t.opts.Private:"}},
			Tests: []string{"./tier", "./internal/cluster/node"}, Unseen: "what it restores from is the archive that it goes on in"},
	}
}
