package nodeapi

import (
	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/merkle"
)

// Status is a member's view of itself and the cluster.
type Status struct {
	NodeID                                  uint64
	ClusterID                               string
	LedgerID                                string // the cluster's id, but after a restore
	Role                                    string // "leader", "follower", "candidate", "learner"
	Leader                                  uint64 // 0 when unknown
	Term                                    uint64
	CommitIndex                             uint64
	AppliedIndex                            uint64
	FirstIndex                              uint64
	LastIndex                               uint64
	TreeSize                                uint64
	Root                                    merkle.Hash
	Level                                   uint16    // what the cluster speaks (docs/reference/format/levels.md)
	Ready                                   bool      // has a leader and has caught up
	Fault                                   string    // why this member cannot serve; empty when it can
	WritesFault                             string    // why writes are refused though reads work (full disk); empty when they are not
	Warning                                 string    // what fails, and is tried again, while nothing is refused yet; empty when nothing does
	FaultCode, WritesFaultCode, WarningCode Condition // the codes of the three messages above
	Members                                 []View
	Upgrade                                 Upgrade
	Regions                                 *Regions // nil where no member names one
	Damaged                                 []Damage
	Failover                                *Failover // that the cluster came of; nil if it came of none
	Fenced                                  *Failover // by which the ledger went on without this member, which only keeps its ledger open to be read; else nil
}

// A Condition is the stable code of a problem that a node reports.
type Condition = condition.Code

// Failover says how a ledger went on in a new cluster when a region was lost.
type Failover = identity.Failover

// View is one member of the cluster as another sees it.
type View struct {
	NodeID     uint64
	RaftAddr   string
	HTTPAddr   string
	Region     string // as the membership records it; empty for none
	Role       string
	Voter      bool
	Healthy    bool
	MatchIndex uint64
	Lag        uint64
	Detail     string    // why it is not healthy, where that is known
	Code       Condition // the code of Detail
	Level      uint16    // what its program understands, if LevelKnown (docs/reference/format/levels.md)
	LevelKnown bool
	Version    string // of its program; empty when it has told none
	Standby    bool   // it gets a vote once it has caught up and a place is free
	Liveness   Liveness
}

// Damage is a copy of a segment that is known to be bad, or that cannot be made, and is none the less tried again. It is gone from
// Status once a good copy is in its place.
type Damage struct {
	Segment string
	What    string // "file", "object", or "upload" for an object that could not be put yet
	Problem string
	Code    Condition
}
