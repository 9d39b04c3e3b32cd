package mutations

// replayMutations covers the lookups that a member saves so that it can replay its log without the store.
func replayMutations() []Mutation {
	mutation := func(name, what string, edit Edit) Mutation {
		return Mutation{Bug: 65, Name: name, What: what, Edits: []Edit{edit}, Tests: []string{"./ledger"}, SkipSim: storageOnly}
	}
	return []Mutation{
		{Bug: 65, Name: "replay-searches-evicted-segment", What: "a restarted member waits for the store to repeat a lookup",
			Edits: []Edit{{File: "ledger/write_replay.go", Old: "s == nil || from >= s.size", New: "true"}}, Tests: []string{"./ledger"}},
		mutation("evict-without-saving-lookups", "an eviction removes the entries that a replay searches",
			Edit{File: "ledger/cold_mover.go", Old: "m.l.replay.saveThrough(g.LastSeq)", New: "error(nil)"}),
		mutation("adopt-without-saving-lookups", "a compaction's object replaces the entries that a replay searches",
			Edit{File: "ledger/compaction_build.go", Old: "c.l.replay.saveThrough(r.LastSeq)", New: "error(nil)"}),
		mutation("late-lookups-unsaved", "a write that arrives after the eviction needs the store again in a replay",
			Edit{File: "ledger/apply.go", Old: "\tdefer a.l.replay.saveIfDue()\n", New: ""}),
		mutation("saved-lookups-unverified", "a replay trusts lookups that are corrupt or from another history",
			Edit{File: "ledger/write_replay.go", Old: "name != s.fileName(data)", New: "false"}),
	}
}
