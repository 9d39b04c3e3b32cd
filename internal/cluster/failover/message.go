package failover

import (
	"encoding/json"
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// step is what a call asks for (docs/reference/format/failover.md).
type step string

const (
	stepNews    step = "news" // both sides tell of the fail-overs that concern the other
	stepSurvey  step = "survey"
	stepPromise step = "promise"
	stepAccept  step = "accept"
	stepLead    step = "lead"
)

// message is a call, or its reply.
type message struct {
	Ledger   string             `json:"ledger"`
	Cluster  string             `json:"cluster"` // the sender's
	Failover *identity.Failover `json:"failover,omitempty"`

	// Of a call.
	Step     step               `json:"step,omitempty"`
	Ballot   identity.Ballot    `json:"ballot,omitzero"`
	Decision *identity.Decision `json:"decision,omitempty"`
	Lease    time.Duration      `json:"lease_ns,omitempty"`

	// Of a reply.
	Granted bool    `json:"granted,omitempty"`
	Fenced  bool    `json:"fenced,omitempty"`
	Problem string  `json:"problem,omitempty"`
	Report  *report `json:"report,omitempty"`
}

// report is what a member tells an attempt of itself.
type report struct {
	Position
	Progress
	Leader       uint64                  `json:"leader"`
	HeardCommit  uint64                  `json:"heard_commit"`
	Members      []identity.RegionMember `json:"members"`
	MembersIndex uint64                  `json:"members_index"`
	Promise      identity.Promise        `json:"promise"`
	// Final says that the member has halted, all of its log is durable, and no lease that it has granted lasts.
	Final bool          `json:"final"`
	Lease time.Duration `json:"lease_ns"` // how long one lasts
}

// Position says how far a raft log is.
type Position struct {
	Term     uint64 `json:"term"`
	Last     uint64 `json:"last"`
	LastTerm uint64 `json:"last_term"`
	Commit   uint64 `json:"commit"`
}

// MaxLease bounds Options.FenceAfter, and so how long a fail-over waits.
const MaxLease = 20 * time.Second

var errMessage = errors.New("failover: malformed message")

func (m *message) encode() []byte {
	b, _ := json.Marshal(m) // only a time beyond the year 9999 fails, and the receiver refuses what is empty
	return b
}

// parseMessage reads a message, whose length the transport has bounded.
func parseMessage(b []byte) (*message, error) {
	m := new(message)
	if err := json.Unmarshal(b, m); err != nil {
		return nil, errors.Join(errMessage, err)
	}
	f, r := m.Failover, m.Report
	if m.Lease < 0 || m.Lease > MaxLease || !m.Decision.WellFormed() || m.Step == stepLead && m.Decision == nil ||
		f != nil && len(f.Members)+len(f.Lost) > raft.MaxMembers ||
		r != nil && (len(r.Members) > raft.MaxMembers || !r.Promise.Decision.WellFormed()) {
		return nil, errMessage
	}
	return m, nil
}
