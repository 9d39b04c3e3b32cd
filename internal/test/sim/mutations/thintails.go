package mutations

// thinTailMutations covers the rules that keep a member with thin meta tails working without its store.
func thinTailMutations() []Mutation {
	mutation := func(name, what string, edit Edit) Mutation {
		return Mutation{Bug: 131, Name: name, What: what, Edits: []Edit{edit}, Tests: []string{"./ledger"}, SkipSim: storageOnly}
	}
	return []Mutation{
		mutation("thin-with-ample-space", "a disk that is not crowded gets thin tails",
			Edit{File: "ledger/thin.go", Old: "missing == 0 || ", New: ""}),
		mutation("thin-recent-segment", "a segment with recent checkpoints gets a thin tail",
			Edit{File: "ledger/thin.go", Old: " && g.LastTime <= x.horizon", New: ""}),
		mutation("thin-before-publication", "a tail is thinned before the archive has its tiles",
			Edit{File: "ledger/thin.go", Old: " || tileEnd(t.last) > published", New: ""}),
		mutation("thin-with-idempotency-keys", "a new member omits idempotency keys that a replay needs",
			Edit{File: "ledger/thin_write.go", Old: "w.table.HasUnexpiredKeys(w.state.LastTime)", New: "false"}),
		mutation("thin-tile-unverified", "a tile from the store is not compared with the ledger tree",
			Edit{File: "ledger/thin_read.go", Old: " || merkle.RootOf(leaves[:]) != node {\n\t\t\ts.opts", New: " {\n\t\t\ts.opts"}),
	}
}
