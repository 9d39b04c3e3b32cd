package mutations

// shareMutations covers the callers' shares of cold reads and of listed writes (bugs 26, 107).
func shareMutations() []Mutation {
	return []Mutation{
		{Bug: 26, Name: "abandoned-read-continues", What: "a read keeps loading the store after its client has gone",
			Edits: []Edit{{File: "httpapi/limit_coldreads.go", In: "func (g *coldGate) Admit(",
				Old: "g.Context().Err() != nil", New: "false"}},
			Tests: []string{"./httpapi"}, SkipSim: noHTTP},
		{Bug: 26, Name: "waiting-read-is-not-watched", What: "the fast path does not notice that a read's client has gone",
			Edits: []Edit{{File: "httpapi/access_lease.go", In: "func (l *lease) watchClient(",
				Old: "l.hasWaited.Load()", New: "false"}},
			Tests: []string{"./httpapi"}, SkipSim: noHTTP},
		{Bug: 26, Name: "cold-share-ignored", What: "a read of a busy store does not wait for its caller's share",
			Edits: []Edit{{File: "httpapi/limit_coldreads.go", In: "func (g *coldGate) acquireIfBusy(",
				Old: "!g.isBusy()", New: "true"}},
			Tests: []string{"./httpapi"}, SkipSim: noHTTP},
		{Bug: 107, Name: "waiting-read-holds-memory", What: "a read keeps its reservation while it waits for the share",
			Edits: []Edit{{File: "httpapi/limit_coldreads.go", In: "func (c *call) readReserved(",
				Old: "gate.setMustUnwind(true)", New: "gate.setMustUnwind(false)"}},
			Tests: []string{"./httpapi"}, SkipSim: noHTTP},
		{Bug: 26, Name: "proofs-bypass-the-gate", What: "the proofs of a chain read the store without a gate",
			Edits: []Edit{{File: "ledger/handle_view.go", In: "func (r RecordedTrees) At(",
				Old: "r.v.gated(segment.t)", New: "segment.t"}},
			Tests: []string{"./httpapi"}, SkipSim: noHTTP},
		{Bug: 26, Name: "abandoned-read-ahead-continues", What: "queued read-ahead is sent for a client that has gone",
			Edits: []Edit{{File: "tier/objstore/readahead.go", In: "func (a *readAhead) fetchChunk(",
				Old: "client.Err() != nil &&", New: "false &&"}},
			Tests: []string{"./tier/objstore"}, SkipSim: noHTTP},
		{Bug: 26, Name: "lists-ignore-other-writers", What: "a caller keeps the share of a lone writer while others write",
			Edits: []Edit{{File: "httpapi/limit_writes.go", In: "func (w *recentWriters) note(",
				Old: "who != w.last", New: "false"}},
			Tests: []string{"./httpapi"}, SkipSim: noHTTP},
	}
}
