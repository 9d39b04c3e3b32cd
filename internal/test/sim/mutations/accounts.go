package mutations

// accountMutations covers the enforcement of account rules (bug 139).
func accountMutations() []Mutation {
	mutation := func(name, what string, edit Edit, tests ...string) Mutation {
		return Mutation{Bug: 139, Name: name, What: what, Edits: []Edit{edit}, Tests: tests, SkipSim: noBooks}
	}
	const (
		plan, record           = "internal/cluster/writeplan/books.go", "internal/payments/accounts/record.go"
		rules, regional, nodes = "./internal/payments/accounts", "./internal/test/sim/regional", "./internal/cluster/node"
	)
	return []Mutation{
		mutation("rules-not-enforced", "the node checks no write against the rules, so only the audit finds a breach",
			Edit{File: plan, In: "func (p *Plan) checkRules(", Old: "!p.concernsBooks(cmd)", New: "true"}, regional),
		mutation("rules-of-a-lagging-member", "a write that was checked against older rules is applied",
			Edit{File: "ledger/apply_books.go", In: "func (a *applier) admitToBooks(", Old: "!isCommitment", New: "isCommitment && false"}, nodes),
		mutation("rules-lost-by-a-seal", "the manifest does not store the books",
			Edit{File: "ledger/segment_flusher.go", Old: "s.books.Encode()", New: `""`}, nodes),
		mutation("deleted-record-pays-again", "the key of a record must only be absent",
			Edit{File: plan, In: "func addDemand(", Old: "if kind == accounts.NeverWritten {", New: "if false {"}, "./httpapi"),
		mutation("debit-without-minimum", "a debit need not state a minimum",
			Edit{File: record, Old: "case direction < 0 &&", New: "case direction < -1 &&"}, rules, regional),
		mutation("units-offset-each-other", "the adds of a transfer must only sum to 0 together",
			Edit{File: record, In: "func (b *Book) checkSums(", Old: "b.Account(adds[i].Key).Unit", New: `""`}, rules, regional),
		mutation("closing-releases-any-amount", "a closing need not match its reservation",
			Edit{File: record, In: "func checkClosing(", Old: "!slices.Equal(closing.Adds, want)", New: "len(want) == 0"}, rules),
		mutation("drop-strands-holds", "a book is dropped while a hold is open",
			Edit{File: "internal/cluster/bookplan/plan.go", In: "func (p planner) prepareDrop(", Old: "0, size,", New: "size, size,"}, "./httpapi", regional),
	}
}
