package mutations

// dishonestRelayMutations covers the results that a relay without a key can falsify (bugs 129 and 136).
func dishonestRelayMutations() []Mutation {
	const model, api = "./internal/test/model", "./httpapi"
	mutation := func(name, what, killer string, edit Edit) Mutation {
		return Mutation{Bug: 136, Name: name, What: what, Edits: []Edit{edit}, Tests: []string{killer}, SkipSim: noHTTP}
	}
	return []Mutation{
		mutation("cursor-accepts-older-state", "a list continues from a cursor in an older state", model,
			Edit{File: "client/list_continuation.go", In: "func (ca *checkpointAcceptor) admitPart(", Old: "size < want", New: "size < want && false"}),
		mutation("anchor-rests-on-server", "a feed continues from a position that a restore has lost", model,
			Edit{File: "client/list_continuation.go", In: "func (ca *checkpointAcceptor) proveAnchor(",
				Old: "position.After(seq, leaf) != k.anchor", New: "position.After(seq, leaf).Size == 0"}),
		mutation("coverage-of-another-index", "a continued query takes its coverage from an index that was dropped", api,
			Edit{File: "client/list_cursor.go", In: "func (t *trail) checkIndex(", Old: "id != t.index.id", New: "false"}),
		mutation("watch-starts-where-server-says", "a watch of whole batches repeats earlier batches", model,
			Edit{File: "client/watch_batch.go", In: "func (w *watch) handleBatch(", Old: "first.Seq < w.requested", New: "false"}),
		mutation("stretched-batch-accepted", "a watch takes entries of different times for the batch at its start", api,
			Edit{File: "client/watch_batch.go", In: "func (f *feedChecker) checkBatch(", Old: "lastTime = next.skipped.Time", New: ""}),
		mutation("period-end-proven-once", "a report ends its period in a replayed state", model,
			Edit{File: "internal/payments/books/period.go", In: "func readPeriod(", Old: "end.size == used.size", New: "end.size >= used.size"}),
		mutation("size-ignores-own-writes", "a period ends before the client's own writes", api,
			Edit{File: "client/read_size.go", In: "func (c *Client) SizeBefore(", Old: "fetchCovering(ctx, via, &c.own)", New: "fetchCurrent(ctx, via)"}),
		mutation("overdraft-proven", "a transfer that has broken its minimum is proven or counted", model,
			Edit{File: "internal/payments/transfer/record.go", In: "func (a *Add) CheckBounds(", Old: `a.Min != ""`, New: "false"}),
		mutation("created-account-proven", "a transfer that has broken if_exists is proven", "./client",
			Edit{File: "client/transfer_amounts.go", In: "func (k *amountCheck) checkChanges(", Old: "add.IfExists && ", New: "false && "}),
		mutation("altered-transfer-accepted", "a client accepts the outcome of a transfer whose bounds a relay has changed", model,
			Edit{File: "client/transfer_proof.go", In: "func hasSameRequest(", Old: "slices.Equal(a.Adds, b.Adds)", New: "slices.Equal(a.Adds, a.Adds)"}),
		mutation("own-record-withheld", "a relay presents a decline that it has provoked as another call's", model,
			Edit{File: "client/transfer_verify.go", In: "func (t *transferCall) findOutcome(", Old: "found.Record.Salt != t.Salt", New: "true"}),
		mutation("altered-terms-accepted", "a client accepts other terms than it has asked for", "./client",
			Edit{File: "client/accounts_terms.go", In: "func (t *termsCall) prove(", Old: "stored != want", New: "want != want"}),
		mutation("line-names-any-record", "a statement's line names a record that does not claim it", "./client",
			Edit{File: "client/statement_transfers.go", In: "func (t *pageTransfers) nameLines(",
				Old: "record.Claims(r.entry.Seq, l.Seq, l.Entry.Key, l.Amount)", New: "record != nil"}),
		mutation("earlier-record-unchecked", "the books miss a replaced record of an earlier page or period", model,
			Edit{File: "internal/payments/books/replaced.go", In: "func (f *replacementFinder) readRecordsBefore(", Old: "size == 0", New: "size >= 0"}),
		{Bug: 129, Name: "lagging-archive-accused", What: "a true value from an archive that lags is called a violation",
			Edits: []Edit{{File: "client/transport_sender.go", In: "func (via sender) doCurrently(", Old: "size < needed.Size", New: "size < 1"}},
			Tests: []string{model}, SkipSim: noHTTP},
	}
}
