package nodeapi

// Unavailable reports that a member cannot currently serve a request. Reason indicates whether the
// request may have taken effect.
type Unavailable struct {
	Reason Reason
	Detail string    // message for the client
	Cause  Condition // set if /health reports the rejection as a condition of the node
}

func (e *Unavailable) Error() string { return string(e.Reason) + ": " + e.Detail }

// Condition returns e.Cause.
func (e *Unavailable) Condition() Condition { return e.Cause }

// ErrChainBroken is the result of a write that was not proposed, because it would have overtaken the
// repetition of an earlier write of its chain.
var ErrChainBroken = &Unavailable{Reason: NotReady,
	Detail: "the write was not proposed because an earlier write in the chain was rejected"}

// ErrForgotten is the result of a resend whose idempotency key the ledger may have forgotten. The resend
// has appended nothing, and repeating it cannot reveal the outcome of its first attempt.
var ErrForgotten = &Unavailable{Reason: OutcomeUnknown,
	Detail: "the first attempt of this write may have been applied, and its idempotency key forgotten since; " +
		"this resend appended nothing; read the ledger to find out whether the write is there"}

// Reason is an error code of the HTTP API.
type Reason string

const (
	Overloaded     Reason = "overloaded"      // 503, not applied
	NoLeader       Reason = "no_leader"       // 503, not applied
	NotReady       Reason = "not_ready"       // 503, not applied
	OutcomeUnknown Reason = "outcome_unknown" // 504
	DiskFull       Reason = "disk_full"       // 507, not applied
	ReadOnly       Reason = "read_only"       // 405, not applied: the server is an archive reader
)
