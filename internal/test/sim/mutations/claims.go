package mutations

// claimMutations covers the words "complete", "erased" and "tampered" (bugs 127 to 129).
func claimMutations() []Mutation {
	mutation := func(bug int, name, what string, edit Edit) Mutation {
		return Mutation{Bug: bug, Name: name, What: what, Edits: []Edit{edit}, Tests: []string{"./internal/test/model"}, SkipSim: noHTTP}
	}
	return []Mutation{
		mutation(127, "ambiguous-field-unmarked", "a document with rows gets no marker for a value that they omit",
			Edit{File: "internal/storage/index/supplement_tuples.go", In: "func (d *Definition) SupplementTuples(",
				Old: " && !v.hasIgnoredValues && !d.hasAmbiguousField(v.document):", New: ":"}),
		mutation(128, "update-drops-subject", "a put that should inherit its subject is stored unencrypted",
			Edit{File: "internal/cluster/writeplan/subject.go", In: "func (p *Plan) applyInheritance(",
				Old: "p.inherit(op, source)", New: ""}),
		mutation(128, "backup-keeps-erased-key", "the backup after an erasure still has the subject's key",
			Edit{File: "internal/admin/backup/keys.go", In: "func (k *keyBackup) finish(",
				Old: "k.copy.Commit(ctx)", New: "ctx.Err()"}),
		mutation(129, "evidence-lacks-key-chain", "the first key rejects an evidence file that was made after a rotation",
			Edit{File: "client/trust_keychanges.go", In: "func (c *Client) embedKeyChain(", Old: `line == ""`, New: "true"}),
	}
}
