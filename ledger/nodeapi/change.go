package nodeapi

// JoinRequest names the node that is to become a member.
type JoinRequest struct {
	NodeID uint64 // 0, with an Instance: the leader chooses a free one, and the same when it is asked again
	// Instance is that of its data (JoinInfo). A join by hand has none, 0: then the id is kept for the first new directory that
	// introduces itself.
	Instance uint64
	RaftAddr string
	HTTPAddr string
	Region   string // empty for none; recorded where the cluster's level allows it
	Learner  bool   // it is to stay a learner; else it becomes a voter once it has caught up
}

// JoinResult is what a node that joins must know.
type JoinResult struct {
	NodeID    uint64
	ClusterID string
	LedgerID  string
	Members   []View
}

// Problem says what kind of reason stands against a change of the cluster.
type Problem uint8

const (
	// Invalid: the request makes no sense as it stands: an id of 0, an address that is missing or too long.
	Invalid Problem = 1
	// Unknown: no such member.
	Unknown Problem = 2
	// Conflict: the cluster is in a state in which it cannot be: the id or address is another member's, the last
	// voter would go, a learner has not caught up.
	Conflict Problem = 3
)

// ChangeError says why a change of the cluster was refused. Nothing was changed.
type ChangeError struct {
	Problem Problem
	Reason  string // for people
}

func (e *ChangeError) Error() string { return e.Reason }
