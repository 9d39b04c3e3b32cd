package nodeapi

import (
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/merkle"
)

// Status is a member's view of itself and the cluster.
type Status struct {
	NodeID       uint64
	ClusterID    string
	LedgerID     string // equals ClusterID unless the ledger was restored
	Role         string // "leader", "follower", "candidate", "learner"
	Leader       uint64 // 0 when unknown
	Term         uint64
	CommitIndex  uint64
	AppliedIndex uint64
	FirstIndex   uint64
	LastIndex    uint64
	TreeSize     uint64
	Root         merkle.Hash
	// the cluster's feature level (docs/reference/format/levels.md)
	Level uint16
	Ready bool   // has a leader and has caught up
	Fault string // why this member cannot serve, if it cannot
	// why writes are rejected although reads work, such as a full disk
	WritesFault string
	// a failure that is being retried and does not yet affect requests
	Warning                                 string
	FaultCode, WritesFaultCode, WarningCode Condition // the codes of the three messages above
	KeyStoreRisk                            string    // set if the archive would outlive the keys of its values
	Members                                 []View
	Upgrade                                 Upgrade
	Regions                                 *Regions // nil if no member has a region
	Damaged                                 []Damage
	Failover                                *Failover // the failover that created this cluster, or nil
	// the failover or the recovery that excluded this member, whose ledger is now read-only, or nil
	Fenced *Failover
	// the failovers before Failover, newest first
	EarlierFailovers []*Failover
	// the recoveries that have led to this cluster and fence their former members, newest first
	Recoveries []*Failover
	// the new HTTP addresses that fenced members have announced, by node ID
	Moved map[uint64]string
	// the members that have returned after every failover that listed them as lost, including
	// members that have since been removed
	Returned []uint64
	// the free space of the data directory, and how much of that space writes must leave free; 0 if
	// unknown
	FreeBytes, ReserveBytes uint64
	// the archive and the key store, if other clusters can reach them
	Stores []StoreOwner
	// every problem of the node's components and its cold tier; Warning and TierStatus.Problem have
	// only the first of each
	Problems []ConditionReport
	// when the last backup was completed, and how long ago; zero if none is known
	LastBackup time.Time
	BackupAge  time.Duration
	// the steps after the latest restore or recovery, or nil
	Checklist *Checklist
	// nil unless a tenant has a retention
	Expiry *ExpiryStatus
}

// ExpiryStatus describes whether values expire on time.
type ExpiryStatus = client.ExpiryStatus

// A SplitBook is a book of which a tenant owns only a part.
type SplitBook = client.SplitBook

// A Checklist describes the latest restore or recovery, and the steps that remain.
type Checklist = client.Checklist

// StoreInspection describes what a node's stores have that its ledger lacks.
type StoreInspection = client.StoreInspection

// StoreOwner describes who owns one of a node's stores.
type StoreOwner = client.StoreOwner

// A ConditionReport is a Condition with its message.
type ConditionReport = condition.Report

// A Condition is the stable code of a problem that a node reports.
type Condition = condition.Code

// Failover describes how a ledger moved to a new cluster after the loss of a region.
type Failover = identity.Failover

// View is one member's view of another.
type View struct {
	NodeID     uint64
	RaftAddr   string
	HTTPAddr   string
	Region     string // as recorded in the membership; may be empty
	Role       string
	Voter      bool
	Healthy    bool
	MatchIndex uint64
	Lag        uint64
	Detail     string    // why it is unhealthy, if known
	Code       Condition // the code of Detail
	Level      uint16    // the feature level it supports, if LevelKnown (docs/reference/format/levels.md)
	LevelKnown bool
	Version    string // version of its binary; empty if not reported
	Draining   bool   // it has announced that it is about to stop
	Standby    bool   // becomes a voter once it has caught up and a voter slot is free
	// During a change of voters: "incoming" or "outgoing" if it is in only one of the two sets.
	Joint    string
	Liveness Liveness
}

// Damage describes a segment copy that is corrupt or cannot be created. The node keeps retrying,
// and drops the entry from Status once a valid copy exists.
type Damage struct {
	Segment string
	What    string // "file", "object", or "upload" for an object that could not be uploaded
	Problem string
	Code    Condition
	Remedy  string // the shell command that removes the delete markers of a hidden object, or empty
}
