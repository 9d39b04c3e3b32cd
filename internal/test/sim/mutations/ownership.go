package mutations

// ownershipMutations covers the rules that keep a second environment from harming production (bugs
// 125 and 126). The tests of sim/regional detect them.
func ownershipMutations() []Mutation {
	mutation := func(bug int, name, what string, edits ...Edit) Mutation {
		return Mutation{Bug: bug, Name: name, What: what, Edits: edits, Tests: []string{"./internal/test/sim/regional"}, SkipSim: noOperator}
	}
	const decide = "internal/storage/ownership/decide.go"
	return []Mutation{
		mutation(125, "ownership-unchecked", "every cluster of a ledger counts as the owner of its stores",
			Edit{File: decide, In: "func decide(", Old: "case isOwner:", New: "case true:"}),
		mutation(125, "copy-is-owner", "a copy of the disks counts as the owner, because it has the owner's cluster ID",
			Edit{File: decide, In: "func decide(", Old: " && f.isSessionKnown", New: ""},
			Edit{File: "internal/storage/ownership/keeper.go", In: "func (k *Keeper) isOwn(", Old: " && k.host.Sessions.Has(r.Session)", New: ""}),
		mutation(126, "former-objects-swept", "a takeover sweeps the objects of an owner that is only cut off",
			Edit{File: "tier/sweep.go", In: "func (j *sweeper) isHeld(", Old: "j.isFormerOwners(o)", New: "false"}),
		mutation(126, "absorbed-segment-lost", "removed members that fail over cannot read the segments that their former cluster has swept",
			Edit{File: "tier/absorbed.go", In: "func (s *Scrubber) rebuildAbsorbed(", Old: "range candidates {", New: "range candidates[:0] {"}),
		mutation(126, "former-keys-destroyed", "a takeover destroys the subject keys of an owner that is only cut off",
			Edit{File: "internal/storage/ownership/permission.go", In: "func (k *Keeper) KeptUntil(", Old: "!s.Record.keeps(written)", New: "true"}),
	}
}
