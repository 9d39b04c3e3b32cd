package mutations

// privacyMutations covers which subjects an erasure reaches, and which hold blocks it.
func privacyMutations() []Mutation {
	const file = "internal/server/privacy/decide.go"
	const skipSim = "its clients do not erase through the HTTP API"
	tests := []string{"./internal/server/privacy"}
	return []Mutation{
		{Bug: 132, Name: "id-reaches-namesakes",
			What:  "an erasure by id reaches the subjects of the same name",
			Edits: []Edit{{File: file, Old: "case !f.isBareName:", New: "case false:"}},
			Tests: tests, SkipSim: skipSim},
		{Bug: 132, Name: "ambiguous-name-erased",
			What:  "a name is erased in all tenants without confirmation",
			Edits: []Edit{{File: file, Old: "case f.allPrefixes:", New: "case f.allPrefixes || len(found.shared) > 1:"}},
			Tests: tests, SkipSim: skipSim},
		{Bug: 132, Name: "first-namesake-reached",
			What:  "the one subject that a failed search found counts as the only one",
			Edits: []Edit{{File: file, Old: " || r.Failure != nil", New: ""}},
			Tests: tests, SkipSim: skipSim},
		{Bug: 128, Name: "failed-search-erases-some",
			What:  "an erasure in all tenants succeeds after a failed search",
			Edits: []Edit{{File: file, Old: "f.allPrefixes && hasSearchFailed", New: "false && hasSearchFailed"}},
			Tests: tests, SkipSim: skipSim},
		{Bug: 128, Name: "pending-namesake-skipped",
			What:  "a retry calls a pending erasure complete",
			Edits: []Edit{{File: file, Old: "if n.isPending", New: "if false"}},
			Tests: tests, SkipSim: skipSim},
		{Bug: 133, Name: "tenant-hold-ignored",
			What:  "an erasure without a tenant ignores a tenant's hold",
			Edits: []Edit{{File: file, Old: "case f.isTenantHeld:", New: "case false:"}},
			Tests: tests, SkipSim: skipSim},
		{Bug: 133, Name: "namesake-hold-ignored",
			What:  "an erasure without a tenant ignores the hold of a tenant's subject",
			Edits: []Edit{{File: file, Old: "case !f.isNamesakeHeld:", New: "case true:"}},
			Tests: tests, SkipSim: skipSim},
		{Bug: 133, Name: "held-values-ignored",
			What:  "a hold misses the values that predate its tenant",
			Edits: []Edit{{File: file, Old: " && !f.hasValues", New: ""}},
			Tests: tests, SkipSim: skipSim},
	}
}
