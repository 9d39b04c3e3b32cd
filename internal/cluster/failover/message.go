package failover

import (
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// step is the type of a call (docs/reference/format/failover.md).
type step string

const (
	stepNews    step = "news" // both sides exchange the failovers that concern the other
	stepSurvey  step = "survey"
	stepPromise step = "promise"
	stepAccept  step = "accept"
	stepLead    step = "lead"
	stepAddress step = "address" // a fenced member announces its new address
	stepAdmins  step = "admins"  // a fenced member asks for the admin access keys
	// stepRecovery only exchanges what the two sides know of recoveries. Unlike stepNews, it has no
	// effect on a node of another ledger, which may have been given the address of a lost member.
	stepRecovery step = "recovery"
)

// message is a call or a reply.
type message struct {
	Ledger   string             `json:"ledger"`
	Cluster  string             `json:"cluster"` // the sender's cluster
	Failover *identity.Failover `json:"failover,omitempty"`
	// Earlier holds the failovers before Failover, for a member that joined after them.
	Earlier []*identity.Failover `json:"earlier_failovers,omitempty"`
	// Returned accompanies Earlier.
	Returned []identity.Return `json:"returned,omitempty"`
	// Recovery is a recovery that may have ended the receiver's cluster. It has a field of its own,
	// so that an older binary does not take it for a failover.
	Recovery *identity.Failover `json:"recovery,omitempty"`
	// VoidRecoveries is the list in the sender's IDENTITY. So is Recoveries, which only accompanies
	// the reply to a stepRecovery from the same cluster.
	VoidRecoveries []string             `json:"void_recoveries,omitempty"`
	Recoveries     []*identity.Failover `json:"recoveries,omitempty"`

	// Set in calls.
	Step     step               `json:"step,omitempty"`
	Ballot   identity.Ballot    `json:"ballot,omitzero"`
	Decision *identity.Decision `json:"decision,omitempty"`
	Lease    time.Duration      `json:"lease_ns,omitempty"`
	From     *identity.Member   `json:"from,omitempty"`    // the caller
	Entries  uint64             `json:"entries,omitempty"` // the size of the caller's ledger
	// Electorates accompanies a request for a lease.
	Electorates *identity.Electorates `json:"electorates,omitempty"`

	// Set in replies.
	Granted  bool       `json:"granted,omitempty"`
	Recorded bool       `json:"recorded,omitempty"` // the call's Electorates are durable
	Fenced   bool       `json:"fenced,omitempty"`
	Problem  string     `json:"problem,omitempty"`
	Report   *report    `json:"report,omitempty"`
	Admins   *adminKeys `json:"admins,omitempty"`
}

// report is the state that a member reports to an attempt.
type report struct {
	Position
	Progress
	Leader       uint64                  `json:"leader"`
	HeardCommit  uint64                  `json:"heard_commit"`
	Members      []identity.RegionMember `json:"members"`
	MembersIndex uint64                  `json:"members_index"`
	Promise      identity.Promise        `json:"promise"`
	Instance     uint64                  `json:"instance,omitempty"`
	Removed      []identity.Elector      `json:"removed,omitempty"`
	Electorates  *identity.Electorates   `json:"electorates,omitempty"`
	// Final indicates that the member has halted, its whole log is durable, and its leases have
	// expired.
	Final bool          `json:"final"`
	Lease time.Duration `json:"lease_ns"` // remaining time of a granted lease
}

// Position describes the progress of a raft log.
type Position struct {
	Term     uint64 `json:"term"`
	Last     uint64 `json:"last"`
	LastTerm uint64 `json:"last_term"`
	Commit   uint64 `json:"commit"`
}

// MaxLease limits Options.FenceAfter, and thus how long a failover waits.
const MaxLease = 20 * time.Second

var errMessage = errors.New("failover: malformed message")

func (m *message) encode() []byte {
	b, _ := json.Marshal(m) // fails only for times after the year 9999; the receiver rejects an empty message
	return b
}

// parseMessage decodes a message. The transport limits its length.
func parseMessage(b []byte) (*message, error) {
	m := new(message)
	if err := json.Unmarshal(b, m); err != nil {
		return nil, errors.Join(errMessage, err)
	}

	// A receiver stores these fields in IDENTITY or acts on them, so they are checked before any
	// use. An overlong lease would hold up a failover, a long list would bloat IDENTITY, and
	// handleStep dereferences the decision of a stepLead.
	hasBadLease := m.Lease < 0 || m.Lease > MaxLease
	hasBadDecision := !m.Decision.WellFormed() || (m.Step == stepLead && m.Decision == nil)
	hasBadFailover := (m.Failover != nil && isMalformedFailover(m.Failover)) || slices.ContainsFunc(m.Earlier, isMalformedFailover)
	hasLongList := len(m.Returned) > identity.MaxReturns || len(m.Earlier) > identity.MaxEarlierFailovers
	r := m.Report
	hasBadReport := r != nil && (len(r.Members) > raft.MaxMembers || !r.Promise.Decision.WellFormed() || !r.Electorates.WellFormed())
	isMalformed := hasBadLease || hasBadDecision || hasBadFailover || hasLongList || hasBadReport
	if isMalformed || !m.hasWellFormedRecoveries() || !m.Electorates.WellFormed() {
		return nil, errMessage
	}
	return m, nil
}

func (m *message) hasWellFormedRecoveries() bool {
	isInvalidCluster := func(id string) bool {
		_, err := raft.ParseClusterID(id)
		return err != nil
	}
	switch {
	case m.Recovery != nil && isMalformedRecovery(m.Recovery):
		return false
	case len(m.Recoveries) > identity.MaxRecoveries || slices.ContainsFunc(m.Recoveries, isMalformedRecovery):
		return false
	}
	return len(m.VoidRecoveries) <= identity.MaxRecoveries && !slices.ContainsFunc(m.VoidRecoveries, isInvalidCluster)
}

func isMalformedFailover(f *identity.Failover) bool {
	return f == nil || f.IsRecovery || hasTooManyMembers(f)
}

func isMalformedRecovery(r *identity.Failover) bool {
	if r == nil || !r.IsRecovery || hasTooManyMembers(r) {
		return true
	}
	if r.IsRestore() {
		return len(r.Members) > 0
	}
	hasOneSurvivor := len(r.Members) == 1 && r.Members[0].NodeID == r.Head
	return !hasOneSurvivor
}

func hasTooManyMembers(f *identity.Failover) bool {
	return len(f.Members)+len(f.Lost) > raft.MaxMembers || len(f.Instances) > raft.MaxMembers
}
