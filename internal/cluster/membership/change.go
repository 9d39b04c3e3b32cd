package membership

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// Op is a kind of change. Its number stands in requests.
type Op uint8

// The changes that can be asked for.
const (
	Join     Op = 1
	Leave    Op = 2
	Promote  Op = 3
	Transfer Op = 4
	Confirm  Op = 5 // of an upgrade
	Demote   Op = 6
)

// Level is the least that a program tells which gives out node ids, confirms upgrades and reads reports.
const Level = 4

// caughtUpEntries is how close to the leader's last entry a learner must be to become a voter.
const caughtUpEntries = 64

// farEntries is caughtUpEntries for a learner in another region that an operator promotes. Under load it always lacks the writes of
// one round trip.
const farEntries = 8192

// Change is a state that the cluster is to have, so that asking twice does no harm.
type Change struct {
	Op                  Op
	nodeapi.JoinRequest        // only a join has more than NodeID
	Keyed               bool   // the node that was asked knew that the ledger is protected, and so has seen a key
	Life                uint64 // names the process that was asked
	Number              uint64 // tells the changes of that process apart
}

// Validate refuses a change that makes no sense in any cluster. Errors: *nodeapi.ChangeError.
func (c Change) Validate() error {
	switch {
	case c.NodeID == 0 && c.Op != Transfer && c.Op != Confirm && (c.Op != Join || c.Instance == 0):
		return &nodeapi.ChangeError{Problem: nodeapi.Invalid, Reason: "the node id is missing"}
	case c.Op == Join && c.RaftAddr == "":
		return &nodeapi.ChangeError{Problem: nodeapi.Invalid, Reason: "the raft address is missing"}
	case len(c.RaftAddr) > raft.MaxAddrBytes || len(c.HTTPAddr) > raft.MaxAddrBytes:
		return &nodeapi.ChangeError{Problem: nodeapi.Invalid, Reason: "an address is too long"}
	case !raft.ValidRegion(c.Region):
		return &nodeapi.ChangeError{Problem: nodeapi.Invalid,
			Reason: "a region is a name of at most 63 letters a to z, digits, dashes, dots and underscores"}
	}
	return nil
}

// KnownTo refuses a change that a leader of that level would drop. Errors: *nodeapi.ChangeError.
func (c Change) KnownTo(leader uint64, level uint16) error {
	if level < Level && c.Op == Confirm {
		return conflict("the upgrade is not confirmed: the leader, node %d, runs an older version; upgrade it first", leader)
	}
	if level < Level && c.Op == Demote {
		return conflict("the leader, node %d, runs a version that takes no votes away; upgrade it first", leader)
	}
	if level < Level && c.Op == Join && c.NodeID == 0 {
		// Invalid is what that leader would answer. The node then asks for id 1, as older ones do.
		return &nodeapi.ChangeError{Problem: nodeapi.Invalid, Reason: fmt.Sprintf("the leader, node %d, runs a version that gives out no "+
			"node ids; upgrade it, or set node.id on the node that joins", leader)}
	}
	return nil
}

func conflict(format string, args ...any) error {
	return &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: fmt.Sprintf(format, args...)}
}

// Unknown is the refusal of a change that names no member.
func Unknown(id uint64) error {
	return &nodeapi.ChangeError{Problem: nodeapi.Unknown, Reason: fmt.Sprintf("node %d is no member of the cluster", id)}
}

// Target is the membership that a change asks for: the present one when it holds already. Errors: *nodeapi.ChangeError.
func (c Change) Target(st *raft.Status) (raft.Membership, error) {
	at := slices.IndexFunc(st.Members.Members, func(m raft.Member) bool { return m.ID == c.NodeID })
	switch {
	case c.Op == Join && c.NodeID == 0:
		return c.joinedWithoutID(st.Members)
	case c.Op == Join:
		return c.joined(st.Members, at)
	case c.Op == Leave && at < 0:
		return st.Members, nil
	case c.Op == Leave && st.Members.SoleVoter(c.NodeID):
		return st.Members, conflict("node %d is the last voter", c.NodeID)
	case c.Op == Leave:
		return without(st.Members, c.NodeID), nil
	case at < 0:
		return st.Members, Unknown(c.NodeID)
	case c.Op == Demote:
		return demoted(st, at)
	case !st.Members.Members[at].Role.Learns():
		return st.Members, nil
	case st.Members.Members[at].Instance == 0:
		return st.Members, conflict("node %d has not been heard of yet; promote it when it runs", c.NodeID)
	}
	most := uint64(caughtUpEntries)
	if leader, _ := st.Members.Get(st.ID); leader.Region != st.Members.Members[at].Region {
		most = farEntries
	}
	if lag, ok := lagOf(st, c.NodeID); !ok || lag > most {
		return st.Members, conflict("node %d has not caught up: it lacks %d entries; promote it when it has", c.NodeID, lag)
	}
	return WithRole(st.Members, at, raft.Voter), nil
}

// demoted is the next membership on the way to that in which the member at that position stays a learner. A voter leaves joint
// consensus as a standby. The leader works at asked changes before its own, so it takes the second step before it could promote it again.
func demoted(st *raft.Status, at int) (raft.Membership, error) {
	m := st.Members.Members[at]
	if m.ID == st.ID {
		return st.Members, conflict("node %d leads; hand the leadership to another voter first (scribe transfer)", m.ID)
	}
	if m.Role.Learns() {
		return WithRole(st.Members, at, raft.Learner), nil
	}
	next, heard := WithRole(st.Members, at, raft.Joining), map[uint64]bool{st.ID: true}
	for _, p := range st.Peers {
		heard[p.ID] = answers(p)
	}
	if !st.MembersPending && next.Tally(heard) != raft.VoteWon {
		return st.Members, conflict("without node %d the voters that answer are no majority; start the others, or remove them first", m.ID)
	}
	return next, nil
}

// WithRole is members with another role for the one at that position.
func WithRole(members raft.Membership, at int, role raft.MemberRole) raft.Membership {
	members.Members = slices.Clone(members.Members)
	members.Members[at].Role = role
	return members
}

// lagOf is how many entries the leader has that a member lacks; false when it is not heard from, or its word does not count.
func lagOf(st *raft.Status, id uint64) (uint64, bool) {
	for _, p := range st.Peers {
		if p.ID == id {
			return st.Last - min(p.Match, st.Last), answers(p)
		}
	}
	return st.Last, false
}

// answers says whether the leader hears a member, and its word counts.
// A member that this leader knows to hold nothing has not answered yet: it counts as heard from at first, so as to be given time.
func answers(p raft.PeerStatus) bool {
	return p.Active && p.Match > 0 && !p.Lost
}
