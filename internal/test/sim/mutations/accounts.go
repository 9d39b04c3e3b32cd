package mutations

// accountMutations covers the enforcement of account rules (bug 139).
func accountMutations() []Mutation {
	mutation := func(name, what string, edit Edit, tests ...string) Mutation {
		return Mutation{Bug: 139, Name: name, What: what, Edits: []Edit{edit}, Tests: tests, SkipSim: noBooks}
	}
	const (
		plan, record           = "internal/cluster/writeplan/books.go", "internal/payments/accounts/record.go"
		rules, regional, nodes = "./internal/payments/accounts", "./internal/test/sim/regional", "./internal/cluster/node"

		// Only the audit judges the node in the tests of this package, so it must name the entry.
		audited     = "./internal/payments/journal"
		holds       = "internal/payments/accounts/hold.go"
		add, checks = "ledger/command/add.go", "internal/payments/accounts/write.go"
	)
	return []Mutation{
		mutation("bounds-of-the-rules-ignored", "applying an add ignores the bounds of its book",
			Edit{File: add, Old: "add.Limits = op.Add.InBook.Limits",
				New: "add.IsForced, add.IsExempt = op.Add.InBook.IsForced, op.Add.InBook.IsExempt"}, audited, regional),
		mutation("frozen-account-pays", "applying an add ignores its account's state",
			Edit{File: add, Old: "add.Decide(b.Value, b.Terms)", New: "add.Decide(b.Value, terms.Terms{Bounds: b.Terms.Bounds})"}, audited, regional),
		mutation("own-bounds-ignored", "applying an add ignores its account's own bounds",
			Edit{File: add, Old: "add.Decide(b.Value, b.Terms)", New: "add.Decide(b.Value, terms.Terms{State: b.Terms.State})"}, audited, regional),
		mutation("payment-erases-terms", "the add of a transfer does not copy its account's terms",
			Edit{File: add, In: "func (op *Op) Resolve(", Old: "if op.Add.KeepsTerms {", New: "if op.ChangesTerms() {"}, audited, regional),
		mutation("decline-states-another-balance", "a decline has a balance that its account did not have",
			Edit{File: "ledger/write_transfers.go", Old: "failed.Balance.Value, refusal", New: "op.Add.Amount, refusal"}, audited, regional),
		mutation("batch-stores-a-decline", "any writer can store a record in a book that the node decides",
			Edit{File: checks, Old: "!c.IsDecided && !c.IsReconciled", New: "false"}, audited),
		mutation("held-money-is-overlooked", "an account is closed or deleted while it has held money",
			Edit{File: checks, Old: "found[1].Amount, nil", New: "held, nil"}, audited),
		mutation("account-with-terms-is-deleted", "a delete removes an account's freeze",
			Edit{File: checks, Old: "case !account.Terms.IsZero():", New: "case !account.Terms.IsZero() && false:"}, audited),
		mutation("anyone-changes-terms", "the node does not check terms_by",
			Edit{File: checks, Old: "b.CheckTermsChange(op.Key, c.Writer)", New: "b.CheckTermsChange(op.Key, Writer{IsAdmin: true})"}, audited),
		mutation("anyone-forces-a-debit", "the node does not check force_by",
			Edit{File: checks, Old: "b.CheckForce(r, c.Writer)", New: "nil"}, audited),
		mutation("decline-overtakes-a-repetition", "a list continues after a transfer without an outcome",
			Edit{File: "ledger/write_transfers.go", Old: "res.Err != nil && !isRedelivery", New: "isRedelivery && false"}, "./httpapi"),
		mutation("rules-not-enforced", "the node checks no write against the rules, so only the audit finds a breach",
			Edit{File: plan, In: "func (p *Plan) checkRules(", Old: "!p.concernsBooks(cmd)", New: "true"}, regional),
		mutation("rules-of-a-lagging-member", "a write that was checked against older rules is applied",
			Edit{File: "ledger/apply_books.go", In: "func (a *applier) admitToBooks(", Old: "!isCommitment", New: "isCommitment && false"}, nodes),
		mutation("rules-lost-by-a-seal", "the manifest does not store the books",
			Edit{File: "ledger/segment_flusher.go", Old: "s.books.Encode()", New: `""`}, nodes),
		mutation("deleted-record-pays-again", "the key of a record must only be absent",
			Edit{File: plan, In: "func addCondition(", Old: "if kind == accounts.NeverWritten {", New: "if false {"}, "./httpapi"),
		mutation("debit-without-minimum", "a debit need not state a minimum",
			Edit{File: record, Old: "case direction < 0 &&", New: "case direction < -1 &&"}, rules, regional),
		mutation("units-offset-each-other", "the adds of a transfer must only sum to 0 together",
			Edit{File: record, In: "func (b *Book) checkSums(", Old: "b.Account(adds[i].Key).Unit", New: `""`}, rules, regional),
		mutation("closing-releases-any-amount", "a closing need not match its reservation",
			Edit{File: holds, Old: "!slices.Equal(r.Adds, want.Adds)", New: "!slices.Equal(r.Adds, r.Adds) && want != nil"}, rules),
		mutation("step-overtakes-a-closing", "a step of a hold is applied although another has changed that hold since it was planned",
			Edit{File: "ledger/write_transfers.go", Old: "range x.Assumed {", New: "range x.Assumed[:0] {"}, "./httpapi"),
		mutation("earlier-balance-is-a-tally", "a balance from before the book counts as a hold's tally",
			Edit{File: holds, Old: " || v.Seq < h.seq", New: ""}, "./httpapi"),
		mutation("drop-strands-holds", "a book is dropped while a hold is open",
			Edit{File: "internal/cluster/bookplan/plan.go", In: "func (p planner) prepareDrop(", Old: "0, size,", New: "size, size,"}, "./httpapi", regional),
	}
}
