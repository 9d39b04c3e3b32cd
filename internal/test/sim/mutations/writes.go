package mutations

// writeMutations covers write outcomes, forwarding and applying (bugs 21 to 25), and late resends (bug 83).
func writeMutations() []Mutation {
	return []Mutation{
		{Bug: 21, Name: "index-alone",
			What: "a waiter receives the result of any entry applied at its index, regardless of term",
			Edits: []Edit{{File: "internal/cluster/node/waiters.go", In: "func (w *waiters) pop(",
				Old: "if front.at == at {", New: "if front.at.Index == at.Index {"}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 21, Name: "replaced-write-counts",
			What: "the sync of a replaced entry is credited to its replacement",
			Edits: []Edit{{File: "raft/append.go", In: "func (c *Core) truncateLog(",
				Old: "c.writes[w].last = min(c.writes[w].last, i-1)", New: "_ = w"}},
			Tests: []string{"./raft"}},
		{Bug: 22, Name: "forwarded-again", What: "a node forwards a write that was forwarded to it",
			Edits: []Edit{{File: "internal/cluster/node/proposer.go", In: "func (pr *proposer) proposePending(",
				Old: "\tpr.queue.returnForwarded()\n", New: ""}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 22, Name: "any-term-forwards",
			What: "a node accepts writes forwarded to the leader of another term and forwards them again",
			Edits: []Edit{
				{File: "internal/cluster/node/forwardreceiver.go", In: "func (fr *forwardReceiver) handleBatch(",
					Old: "if f.term != fr.dedup.term || !fr.dedup.markReceived(from, f.incarnation, f.id) {",
					New: `if fr.dedup.term == 0 {
		fr.dedup.reset(f.term)
	}
	if !fr.dedup.markReceived(from, f.incarnation, f.id) {`},
				{File: "internal/cluster/node/proposer.go", In: "func (pr *proposer) proposePending(",
					Old: "\tpr.queue.returnForwarded()\n", New: ""}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 23, Name: "forward-repeated", What: "a duplicated forward is proposed twice",
			Edits: []Edit{{File: "internal/cluster/node/forwardreceiver.go", In: "func (fr *forwardReceiver) handleBatch(",
				Old: " || !fr.dedup.markReceived(from, f.incarnation, f.id)", New: ""}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 23, Name: "forward-guessed",
			What: "a forwarded write of unknown outcome is resent to the next leader",
			Edits: []Edit{{File: "internal/cluster/node/forwarder.go", In: "func (fw *forwarder) expireInFlight(",
				Old: "\t\t\tfw.queue.release(p)\n",
				New: `			if !p.isExpired(now) {
				unclaim([]*proposal{p})
				fw.queue.pending = append(fw.queue.pending, p)
				continue
			}
			fw.queue.release(p)
`}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 23, Name: "window-forgets", What: "the deduplication window rejects only a repeat of the highest ID",
			Edits: []Edit{{File: "internal/cluster/node/forwarddedup.go", In: "func (o *dedupWindow) mark(",
				Old: "case o.highest-id >= dedupWindowSize, o.has(id):", New: "case o.highest == id:"}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 24, Name: "timeout-is-rejection",
			What: "a write that times out after entering the log is reported as not applied",
			Edits: []Edit{{File: "internal/cluster/node/waiters.go", In: "func (w *waiters) expire(",
				Old: "Reason: nodeapi.OutcomeUnknown", New: "Reason: nodeapi.Overloaded"}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 24, Name: "lost-leader-is-rejection",
			What: "a forwarded write whose leader does not respond is reported as not applied",
			Edits: []Edit{{File: "internal/cluster/node/forwarder.go", In: "func (fw *forwarder) expireInFlight(",
				Old: "Reason: nodeapi.OutcomeUnknown", New: "Reason: nodeapi.NoLeader"}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 24, Name: "displaced-is-rejection",
			What: "a new leader reports writes of its earlier term as lost once it proposes others at their indexes",
			Edits: []Edit{{File: "internal/cluster/node/waiters.go", In: "func (w *waiters) add(",
				Old: "w.displaced = append(w.displaced, w.queue[n-1])",
				New: `w.queue[n-1].p.resolve(outcome{err: &nodeapi.Unavailable{Reason: nodeapi.NoLeader, Detail: "displaced"}})`}},
			Tests: []string{"./internal/cluster/node"}},
		{Bug: 25, Name: "local-clock", What: "entries are timestamped when they are applied",
			Edits: []Edit{
				{File: "ledger/apply_commands.go", In: "func (a *applier) applyCommand(",
					Old: "now := max(c.Time, a.lastTime)", New: "now := max(time.Now().UnixMicro(), c.Time, a.lastTime)"},
				{File: "ledger/apply_commands.go",
					Old: "\t\"fmt\"\n", New: "\t\"fmt\"\n\t\"time\"\n"}},
			Tests: []string{"./ledger"}},
		{Bug: 25, Name: "map-order", What: "the entries of a batch get their seqs in map iteration order",
			Edits: []Edit{
				{File: "ledger/apply_commands.go", In: "func (a *applier) appendWrite(",
					Old: "\tvar e Entry\n",
					New: `	byKey := make(map[string]WriteOp, len(w.Ops))
	for i := range w.Ops {
		byKey[string(w.Ops[i].Key)] = w.Ops[i]
	}
	w.Ops = slices.Collect(maps.Values(byKey))
	var e Entry
`},
				{File: "ledger/apply_commands.go",
					Old: "\t\"fmt\"\n", New: `	"fmt"
	"maps"
	"slices"
`}},
			Tests: []string{"./ledger"}},
		{Bug: 25, Name: "conditions-ignore-batch",
			What: "conditions are evaluated on the published state, ignoring earlier commands of the same batch",
			Edits: []Edit{{File: "ledger/write_preconditions.go", In: "func (a *applier) checkPreconditions(",
				Old: "found.Size, ^uint64(0)", New: "found.Size, a.l.published.Load()-1"}},
			Tests: []string{"./ledger"}},
		{Bug: 83, Name: "forgotten-resend-applied", What: "a late resend is applied although its idempotency key may have been forgotten",
			Edits: []Edit{{File: "internal/cluster/writeplan/resend.go", In: "func (p *Plan) checkResend(",
				Old: "mayBeForgotten: isForgotten", New: "mayBeForgotten: false"}},
			Tests: []string{"./internal/cluster/node"}, SkipSim: "the simulator's clients state no age"},
	}
}
