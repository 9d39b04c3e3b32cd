package dishonest

// A limit is an exception to the oracle's rules that the manual states. A test checks that the page
// still has the sentence.
type limit struct{ page, sentence string }

var (
	olderState = limit{"docs/guides/proofs.md",
		"can only withhold a response or replay a proof that was true earlier"}
	unprovenReceipt = limit{"docs/guides/proofs.md",
		"A write's receipt has a proof only [on request]"}
	repeatedReceipt = limit{"docs/reference/proofs.md",
		"It could also be a replayed receipt for another client's identical write"}
	rejectedAndApplied = limit{"docs/guides/proofs.md",
		"a proven rejection shows only that the balance was once insufficient"}
	unprovenAmounts = limit{"docs/guides/transfers.md",
		"If it cannot tell, the result has `amounts_unproven`"}
	claimedBatch = limit{"docs/reference/format/answer.md",
		"A proxy or a dishonest server can therefore hide a line's other entries by shortening its batch"}
	readableAfterErasure = limit{"docs/guides/proofs.md",
		"It also says nothing about whether a write was rejected, or whether a value is still available"}
	claimedSubjectRecords = limit{"client/subject_records.go",
		"That the list is complete is the server's claim"}
	onlyIncluded = limit{"docs/reference/proofs.md",
		"proves only that the version is in the ledger. The version may not be the newest"}
	chosenEnd = limit{"docs/reference/format/evidence.md",
		"The node chooses the end if the request has none, and may move a requested end (such as a future one) earlier"}
	forgedCursor = limit{"docs/reference/format/cursor.md",
		"A forged cursor can select another place in the same list, or another state of the ledger"}
)

var limits = []limit{olderState, unprovenReceipt, repeatedReceipt, rejectedAndApplied, unprovenAmounts, claimedBatch,
	readableAfterErasure, claimedSubjectRecords, onlyIncluded, chosenEnd, forgedCursor}

// excuses returns its argument. It marks the condition under which the limit applies.
func (limit) excuses(applies bool) bool { return applies }
