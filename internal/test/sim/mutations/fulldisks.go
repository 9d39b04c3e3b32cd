package mutations

// fullDiskMutations covers the ways in which a member gets out of a full disk (bug 80).
func fullDiskMutations() []Mutation {
	mutation := func(name, what, skipSim string, edit Edit) Mutation {
		return Mutation{Bug: 80, Name: name, What: what, Edits: []Edit{edit},
			Tests: []string{"./tier", "./internal/cluster/node"}, SkipSim: skipSim}
	}
	return []Mutation{
		mutation("no-space-for-evictions", "writes take the space that an eviction needs for its tail", "",
			Edit{File: "ledger/ledger_disk.go", Old: "subClamped(max(forEvictions, forThinnings), u.margin/2)", New: "0 * forThinnings"}),
		{Bug: 80, Name: "flushes-take-eviction-space", What: "a follower's flushes use up the space that an eviction needs",
			Edits: []Edit{{File: "ledger/cold_reserve.go", Old: "usage.free >= need", New: "need > 0"}},
			Tests: []string{"./ledger"}, SkipSim: "its log files are smaller than the reserve, and are not recycled as often"},
		mutation("time-stops-on-full-disk", "no tail becomes old enough to be thinned while writes are rejected", "",
			Edit{File: "internal/cluster/node/maintenance.go", Old: "m.disks.isAnyDiskLow()", New: "false"}),
		mutation("stranded-member-waits-for-log", "a full member evicts only the segments whose objects its log has recorded", rareTiming,
			Edit{File: "tier/stranded.go", Old: "return willBeRecorded || j.opts.isPinned(&p)", New: "return willBeRecorded || !p.Cold"}),
		mutation("stranded-quorum-waits-for-log", "a leader that cannot commit serves a snapshot that does not fit", rareTiming,
			Edit{File: "tier/stranded.go", Old: "\tif isQuorumStranded {", New: "\tif isQuorumStranded && lacksSpace {"}),
		mutation("ownership-waits-for-commit", "a restarted cluster with full logs never owns its store again", rareTiming,
			Edit{File: "internal/cluster/node/owner.go", Old: "return ownership.Elected", New: "return ownership.Isolated"}),
		mutation("dropped-entries-sent-again", "the leader keeps sending entries to a full follower", "it does not measure traffic",
			Edit{File: "internal/cluster/node/appendgate.go", Old: "m.Kind == raft.MsgAppend && m.Term == g.droppedIn", New: "false"}),
		mutation("full-follower-stops-compaction", "one full disk stops all compactions permanently", "it does not limit the number of segments",
			Edit{File: "internal/cluster/node/compactionlimit.go", Old: "hasStayedFull && !areWritesRejected", New: "hasStayedFull && areWritesRejected"}),
	}
}
