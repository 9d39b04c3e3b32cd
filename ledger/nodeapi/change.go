package nodeapi

// A JoinRequest describes a node to add to the cluster.
type JoinRequest struct {
	NodeID uint64 // if 0 and Instance is set, the leader picks a free ID, idempotently
	// Instance identifies the node's data directory (JoinInfo). It is 0 for a manual join, which
	// reserves the ID for the first new directory that connects with it.
	Instance uint64
	RaftAddr string
	HTTPAddr string
	Region   string // optional
	Learner  bool   // stay a learner instead of becoming a voter after catching up
}

// JoinResult is the information that a joining node needs.
type JoinResult struct {
	NodeID    uint64
	ClusterID string
	LedgerID  string
	Members   []View
}

// Problem classifies why a cluster change was rejected.
type Problem uint8

const (
	// Invalid means that the request is malformed, such as an ID of 0 or a missing or overlong
	// address.
	Invalid Problem = 1
	// Unknown means that the member does not exist.
	Unknown Problem = 2
	// Conflict means that the cluster's state prevents the change: the ID or address is in use, the
	// last voter would be removed, or a learner has not caught up.
	Conflict Problem = 3
)

// A ChangeError reports that a cluster change was rejected and had no effect.
type ChangeError struct {
	Problem Problem
	Reason  string // human-readable
}

func (e *ChangeError) Error() string { return e.Reason }
