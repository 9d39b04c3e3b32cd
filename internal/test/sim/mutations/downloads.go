package mutations

// downloadMutations covers the deadlines and the disk space of downloads from the object store.
func downloadMutations() []Mutation {
	mutation := func(bug int, name, what string, edit Edit) Mutation {
		return Mutation{Bug: bug, Name: name, What: what, Edits: []Edit{edit}, Tests: []string{"./ledger"}, SkipSim: storageOnly}
	}
	return []Mutation{
		mutation(74, "download-with-fixed-deadline", "a slow download times out although it makes progress",
			Edit{File: "ledger/cold_download.go", Old: "\t\tr.onProgress()\n", New: ""}),
		mutation(74, "download-not-resumed", "a download that breaks off starts again from its first byte",
			Edit{File: "ledger/cold_download.go", Old: "r.hasMoved && r.ctx.Err() == nil", New: "false"}),
		mutation(80, "digest-lists-without-budget", "digest lists take the space of the update that would delete them",
			Edit{File: "ledger/filters_space.go", Old: "b.used+indexingBytes(keys) > b.pool/2", New: "false"}),
		mutation(80, "outage-downloads-whole-segments", "a new member fills its disk with files in place of their tails",
			Edit{File: "ledger/snapshot_staging_examine.go", Old: "!s.claimSpaceForFile(p)", New: "false"}),
		{Bug: 135, Name: "fetch-alternates-between-silent-members", What: "a snapshot's segment is requested only from members that are down",
			Edits: []Edit{{File: "internal/cluster/catchup/object.go", Old: "o.failures < failuresBeforeStore && ", New: ""}},
			Tests: []string{"./internal/cluster/catchup"}, SkipSim: rareTiming},
	}
}
