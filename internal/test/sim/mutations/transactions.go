package mutations

// transactionMutations covers the checks of a batch (bugs 122 to 124). TestBank in sim/regional
// detects all but the last.
func transactionMutations() []Mutation {
	mutation := func(bug int, name, what, in, old, changed string) Mutation {
		return Mutation{Bug: bug, Name: name, What: what, Edits: []Edit{{File: "ledger/write_checks.go", In: in, Old: old, New: changed}},
			Tests: []string{"./internal/test/sim/regional"}, SkipSim: noTransactions}
	}
	const evaluate, holds = "func (a *applier) evaluateChecks(", "if !c.Condition.Holds(newest) {"
	return []Mutation{
		mutation(122, "check-accepts-any-version", "the check of a version holds for any live version",
			evaluate, holds, "if !c.Condition.Holds(newest) && !(c.Condition.Kind == IfMatch && newest.Live) {"),
		mutation(122, "check-ignores-absence", "the check of an absent key always holds",
			evaluate, holds, "if !c.Condition.Holds(newest) && c.Condition.Kind != IfNoneMatch {"),
		mutation(123, "range-check-ends-at-lookup", "a range check misses the entries between its lookup and its command",
			evaluate, "a.active.Writes(size, a.next)", "a.active.Writes(a.next, a.next)"),
		mutation(123, "range-lookup-misses-puts", "the lookup of a range check finds only deletes",
			"func (v *view) findChange(", "if source.Next() {", "if source.Next() && source.Entry().Op != tlog.OpPut {"),
		mutation(123, "check-skips-sealed-entries", "checks miss the entries that were sealed after their lookups",
			evaluate, "if size < a.active.First() {\n\t\treturn ErrStaleLookups", "if size < a.active.First() {\n\t\tsize = a.active.First()"),
		{Bug: 123, Name: "range-lookup-skips-deletes", What: "the lookup of a range check skips blocks that have only tombstones",
			Edits: []Edit{{File: "ledger/write_checks.go", In: "func (v *view) findChange(", Old: "AllDeletes: true", New: "AllDeletes: false"}},
			Tests: []string{"./ledger"}, SkipSim: noTransactions},
		{Bug: 124, Name: "batch-ignores-position", What: "a batch is judged by seqs that a restore has reassigned",
			Edits: []Edit{{File: "httpapi/kv.go", In: "func (h kvHandler) commitCommand(",
				Old: "err := c.read.awaitRequiredPosition()", New: "err := error(nil)"}},
			Tests: []string{"./httpapi"}, SkipSim: noHTTP},
	}
}
