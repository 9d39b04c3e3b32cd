package dishonest

// A limit is an exception to the oracle's rules that the manual states. A test checks that the page
// still has the sentence.
type limit struct{ page, sentence string }

var (
	olderState = limit{"docs/guides/proofs.md",
		"can only withhold a response or replay a proof that was true earlier"}
	unprovenReceipt = limit{"docs/guides/proofs.md",
		"A client that [opts out](#prove-writes) takes the server's word for a receipt"}
	repeatedReceipt = limit{"docs/reference/proofs.md",
		"It could also be a replayed receipt for another client's identical write"}
	rejectedAndApplied = limit{"docs/guides/proofs.md",
		"a proven rejection shows only that the balance was once insufficient"}
	unprovenAmounts = limit{"docs/guides/transfers.md",
		"If it cannot tell, the result has `amounts_unproven`"}
	unprovenProblem = limit{"docs/reference/format/transfer.md",
		"A problem is not proven at all, and decides nothing"}
	otherCallsDecline = limit{"docs/reference/format/transfer.md",
		"The reason of another call's decline was true"}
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

// The limits of SearchFailures.
var (
	rejectedByProxy = limit{"docs/reference/retries.md",
		"A proxy that forwards a write and then answers with a redirect or a 4xx of its own makes an applied write look rejected"}
	hiddenRetry = limit{"docs/reference/retries.md",
		"A proxy or an HTTP client that hides its retries can pass on the ledger's rejection of a later attempt"}
	frozenBeforeSending = limit{"docs/reference/retries.md",
		"A process that is frozen between measuring the age and sending the request states too small an age"}
	heldRequest = limit{"docs/reference/retries.md",
		"So can a proxy or an HTTP client that holds a request for longer than the retention"}
	keptCode = limit{"docs/reference/retries.md",
		"One without a `type` keeps its code"}
	repeatedTooLate = limit{"docs/reference/retries.md",
		"A repeated call is a new call, which is always sent, so after that time look at the ledger instead"}
)

var limits = []limit{olderState, unprovenReceipt, repeatedReceipt, rejectedAndApplied, unprovenAmounts, unprovenProblem,
	otherCallsDecline, claimedBatch, readableAfterErasure, claimedSubjectRecords, onlyIncluded, chosenEnd, forgedCursor,
	rejectedByProxy, hiddenRetry, frozenBeforeSending, heldRequest, keptCode, repeatedTooLate}

// excuses returns its argument. It marks the condition under which the limit applies.
func (limit) excuses(applies bool) bool { return applies }
