package mutations

// snapshotMutations covers snapshot installation (bugs 18, 19).
func snapshotMutations() []Mutation {
	return []Mutation{
		{Bug: 18, Name: "suffix-dropped",
			What: "a snapshot replaces the whole log although the log continues after it",
			Edits: []Edit{{File: "raft/snapshot.go", In: "func (c *Core) restoreSnapshot(",
				Old: "leader := c.leader\n", New: "held = false\n\tleader := c.leader\n"}},
			Tests: []string{"./raft"}},
		{Bug: 18, Name: "old-snapshot",
			What: "a snapshot is installed although the log passed it during the transfer",
			Edits: []Edit{{File: "raft/snapshot.go", In: "func (c *Core) Restore(",
				Old: "if snap.Index > c.log.commit && c.role != Leader {", New: "if c.role != Leader {"}},
			Tests: []string{"./raft", "./internal/cluster/node"}},
		{Bug: 18, Name: "log-overlaps-snapshot",
			What: "in-flight writes of a log that a snapshot replaced still count",
			Edits: []Edit{{File: "raft/snapshot.go", In: "func (c *Core) restoreSnapshot(",
				Old: "c.writes[w].last = 0 ", New: "_ = w "}},
			Tests: []string{"./raft"}},
		{Bug: 19, Name: "log-first", What: "the log is reset to a snapshot before the snapshot's state is durable",
			Edits: []Edit{{File: "internal/cluster/node/logwriter.go", In: "func (w *logWriter) isAwaitingInstall(",
				Old: "w.queue[0].Install.Index > w.copier.Installed()", New: "w.queue[0].Install.Index == 0"}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 19, Name: "install-not-ended",
			What: "a restart between the two steps of an installation skips the second",
			Edits: []Edit{{File: "internal/cluster/node/rebuild.go", In: "func (r *rebuilder) finishInstallation(",
				Old: "marked && index == marker.Index)", New: "marked && index < marker.Index)"}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 19, Name: "log-of-another-history",
			What: "a log trimmed up to a snapshot is assumed to continue it, whatever its term at that index",
			Edits: []Edit{{File: "wal/continues.go", In: "func (t *logIndex) continuesFrom(",
				Old: "case index == 0:\n\t\treturn term == 0", New: "case index+1 == first:\n\t\treturn true"}},
			Tests: []string{"./wal", "./internal/cluster/node"}},
	}
}
