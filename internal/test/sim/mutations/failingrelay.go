package mutations

// failingRelayMutations covers the writes that honest failures apply twice or misreport (bugs 24 and 83).
func failingRelayMutations() []Mutation {
	mutation := func(bug int, name, what string, edit Edit) Mutation {
		return Mutation{Bug: bug, Name: name, What: what, Edits: []Edit{edit}, Tests: []string{"./internal/test/model", "./client"},
			SkipSim: noHTTP}
	}
	return []Mutation{
		mutation(24, "foreign-code-is-evidence", "a proxy's error with a code is taken for the ledger's rejection",
			Edit{File: "client/transport_outcome.go", In: "func (e *Error) isEvidence(", Old: "if e.isFromLedger {", New: `if e.Code != "" {`}),
		mutation(24, "last-error-is-evidence", "the last result of an HTTP client that retries hides its earlier tries",
			Edit{File: "client/transport_outcome.go", In: "func decideAttempt(", Old: " || f.wasRepeated", New: ""}),
		mutation(24, "missing-hook-is-evidence", "a request is called unsent because the HTTP client calls no trace hooks",
			Edit{File: "client/transport_trace.go", In: "func (d *dispatcher) sendTraced(",
				Old: "!isPlain && !progress.hasBegun && !progress.hasHeaders", New: "false"}),
		mutation(83, "resend-states-no-age", "a client resends a write after a suspension as if it were new",
			Edit{File: "client/transport_resend.go", In: "func (d *dispatcher) setResendHeaders(", Old: "if statesAge {", New: "if statesAge && false {"}),
		mutation(83, "resend-age-ignored", "a node accepts the age of a resend, and ignores it",
			Edit{File: "httpapi/kv_idempotency.go", In: "func (ri *requestInfo) parseResend(", Old: "return stated + ", New: "return 0*stated + "}),
	}
}
