package nodeapi

// Unavailable says that a member cannot do a thing now, and what became of it.
type Unavailable struct {
	Reason Reason
	Detail string    // for the client
	Cause  Condition // set if /health reports the rejection as a condition of the node
}

func (e *Unavailable) Error() string { return string(e.Reason) + ": " + e.Detail }

// Condition returns e.Cause.
func (e *Unavailable) Condition() Condition { return e.Cause }

// Reason is the error code of the contract.
type Reason string

const (
	Overloaded     Reason = "overloaded"      // 503, not applied
	NoLeader       Reason = "no_leader"       // 503, not applied
	NotReady       Reason = "not_ready"       // 503, not applied
	OutcomeUnknown Reason = "outcome_unknown" // 504
	DiskFull       Reason = "disk_full"       // 507, not applied
	ReadOnly       Reason = "read_only"       // 405, not applied: what serves is a reader of an archive
)
