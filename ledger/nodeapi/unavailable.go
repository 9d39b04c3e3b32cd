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
