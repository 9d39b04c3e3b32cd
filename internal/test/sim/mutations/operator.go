package mutations

// operatorMutations covers the rules that protect a ledger from an operator's mistakes (bugs 113 to
// 121). TestOperator in sim/regional detects all but the last.
func operatorMutations() []Mutation {
	mutation := func(bug int, name, what string, edit Edit) Mutation {
		return Mutation{Bug: bug, Name: name, What: what, Edits: []Edit{edit}, Tests: []string{"./internal/test/sim/regional"}, SkipSim: noOperator}
	}
	return []Mutation{
		mutation(113, "bootstrap-ignores-store", "empty disks create a ledger beside the archive of an existing one",
			Edit{File: "internal/cluster/bootstrap/evidence.go", In: "func Evaluate(",
				Old: "case s.InUse && !e.Restores:", New: "case false:"}),
		mutation(113, "restore-ignores-members", "a wiped node restores and takes the archive from its running cluster",
			Edit{File: "internal/cluster/bootstrap/evidence.go", In: "func Evaluate(",
				Old: `case e.Member.Cluster != "":`, New: `case e.Member.Cluster != "" && !e.Restores:`}),
		mutation(114, "copy-taken-for-a-move", "a copied directory starts although its original is running",
			Edit{File: "internal/cluster/identity/location.go", In: "func CheckCopy(",
				Old: "case s.OriginalRuns:", New: "case false:"}),
		mutation(114, "join-displaces-replica", "a join with a copied id evicts the running replica",
			Edit{File: "internal/cluster/membership/join.go", In: "func Displaced(",
				Old: "return m, silent[m.ID] == 0", New: "return m, false"}),
		mutation(115, "electorate-changes-alone", "a partitioned leader changes the members that grant its lease",
			Edit{File: "internal/cluster/failover/electorate.go", In: "func newElectorates(",
				Old: "len(now) > 0 && !isSameSet(now, next)", New: "len(now) > 0 && len(next) == 0"}),
		mutation(115, "removed-members-fence", "a failover by removed members fences the healthy cluster",
			Edit{File: "internal/cluster/failover/removed.go", In: "func isVoid(",
				Old: "return len(f.Members) > 0 &&", New: "return len(f.Members) == 0 &&"}),
		mutation(116, "sweep-ignores-lagging", "a sweep deletes objects that a partitioned member has evicted",
			Edit{File: "tier/retention.go", In: "func holdFor(", Old: "p.Match < recordedAt || ", New: ""}),
		mutation(117, "leave-ignores-quorum", "a running voter is removed although another is down",
			Edit{File: "internal/cluster/membership/quorum.go", In: "func CheckQuorum(",
				Old: "if target.Tally(available)", New: "if st.Members.Tally(available)"}),
		mutation(118, "reconcile-splits-batch", "the writes of a lost batch are reconciled separately",
			Edit{File: "internal/admin/reconcile/writes.go", In: "func (r *writeReader) next(",
				Old: "!w.continuesWith(row)", New: "len(w.rows) > 0"}),
		mutation(118, "reconcile-forgets-key", "a client's retry after a reconciliation applies the write again",
			Edit{File: "ledger/apply_commands.go", In: "func (a *applier) appendWrite(",
				Old: "range w.Claims {", New: "range w.Claims[:0] {"}),
		mutation(118, "only-last-failover", "the tail of the first of two failovers is overlooked",
			Edit{File: "internal/admin/failback/survey.go", In: "func (s *Survey) Failovers(",
				Old: "s.Earlier...)", New: "s.Earlier[:0]...)"}),
		mutation(119, "voter-returns-as-learner", "a failback does not restore a lost voter's role",
			Edit{File: "internal/admin/failback/roles.go", In: "func FormerRole(",
				Old: "case lost != nil && lost.Voter, ", New: "case "}),
		mutation(120, "position-is-only-a-seq", "a watch resumes at the same seq of another history",
			Edit{File: "internal/base/position/position.go", In: "func (p Position) Check(",
				Old: "After(p.Size-1, leaf) != p", New: "After(p.Size-1, leaf).Size != p.Size"}),
		{Bug: 121, Name: "doctor-counts-one-majority", What: "scribe doctor counts the old and new voters of an unfinished change as one set",
			Edits: []Edit{{File: "internal/admin/doctor/checkmajority.go", In: "func describeLostMajority(",
				Old: "m.Joint == set.excludes", New: "false"}},
			Tests: []string{"./internal/admin/doctor"}, SkipSim: noHTTP},
	}
}
