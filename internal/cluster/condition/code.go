package condition

import (
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/vfs"
)

// A Code identifies a kind of problem. The empty Code means that there is no problem.
type Code string

// Conditions of a node that is starting or has lost contact with its cluster.
const (
	Starting      Code = "starting"       // opening its data, discovering, bootstrapping or joining
	CatchingUp    Code = "catching_up"    // has a leader, but has not applied the leader's log
	NoLeader      Code = "no_leader"      // knows of no leader
	Rejected      Code = "rejected"       // removed, or not accepted with this data directory
	RestoreNeeded Code = "restore_needed" // new, but its object store holds a ledger
	Outdated      Code = "outdated"       // too old for the cluster's feature level, or the cluster is too old for it
	OtherLedger   Code = "other_ledger"   // another ledger lists this node as a member
	NameConflict  Code = "name_conflict"  // another cluster has the same cluster.name
)

// Conditions of the machine.
const (
	DiskFull         Code = "disk_full"
	DiskError        Code = "disk_error"   // the disk fails, or files cannot be written
	DiskStalled      Code = "disk_stalled" // a write to the log takes seconds
	Corrupt          Code = "corrupt"      // data is corrupt or has diverged, or is being rebuilt
	TooManyOpenFiles Code = "too_many_open_files"
	ClockSkew        Code = "clock_skew"
)

// Conditions of a failover.
const (
	Fenced          Code = "fenced"           // the ledger has continued without this node
	FailoverPending Code = "failover_pending" // halted by a failover that has not finished
	FailoverSwitch  Code = "failover_switch"  // switching to the new cluster
	FailoverVoid    Code = "failover_void"    // fenced, because only removed members made the failover
	LeaseExpired    Code = "lease_expired"    // see regions.fence_after
)

// Conditions of a recovery.
const (
	FencedByRecovery Code = "fenced_by_recovery" // another member was recovered without this node
	RecoveryVoid     Code = "recovery_void"      // recovered, but the former cluster keeps serving
)

// Conditions of the object store.
const (
	StoreUnavailable Code = "store_unavailable"
	StoreIsBackup    Code = "store_is_backup"  // the ledger was restored from it and only reads it
	StoreIsPrivate   Code = "store_is_private" // the other members cannot reach it
	SweepHeld        Code = "sweep_held"       // unreferenced objects are kept for absent members
	ArchiveOverdue   Code = "archive_overdue"  // it lacks a write that is older than tier.policy.min_age

	ArchiveIncomplete Code = "archive_incomplete" // it lacks objects that the log has recorded
	ArchiveUnreadable Code = "archive_unreadable" // it has a segment, but does not deliver it
	SegmentHidden     Code = "segment_hidden"     // a delete marker hides a segment
)

// Conditions of the key store, which holds the keys of subjects.
const (
	ErasurePending      Code = "erasure_pending" // an erasure is ordered, but its keys cannot be destroyed
	KeyStoreUnavailable Code = "key_store_unavailable"
	KeyStoreNotShared   Code = "key_store_not_shared" // a member has another store or master key, or none
	KeyStoreAtRisk      Code = "key_store_at_risk"    // it is on the node's disk, but the archive is not
	SubjectKeysMissing  Code = "subject_keys_missing" // values need keys that the store lacks
)

// Conditions of the keys at rest.
const (
	MasterKeyUnavailable Code = "master_key_unavailable"  // the key service has not delivered it
	SigningKeyLocked     Code = "signing_key_locked"      // a signing key is needed, but cannot be unwrapped
	SigningKeyNotWrapped Code = "signing_key_not_wrapped" // signing.wrap_key has not taken effect yet
)

// Conditions of signing, TLS and auditing.
const (
	NotSigned           Code = "not_signed"
	FewKeyHolders       Code = "few_key_holders" // fewer than a quorum of voters have the signing key
	CertificateExpiring Code = "certificate_expiring"
	CertificateExpired  Code = "certificate_expired"
	AuditGap            Code = "audit_gap"
	ReadLogUnavailable  Code = "read_log_unavailable"
)

// IndexStalled indicates that the leader cannot index the documents that predate an index.
const IndexStalled Code = "index_stalled"

// CompactionStuck indicates that a compaction keeps failing, or does not fit on the disk.
const CompactionStuck Code = "compaction_stuck"

// JobFailing indicates that optional background work keeps failing. See Jobs.
const JobFailing Code = "job_failing"

// Other is a problem that has no code of its own.
const Other Code = "other"

// All lists every Code. Each has a series in the metric scribe_health_condition, and a test checks
// that an alert rule selects it.
var All = []Code{
	Starting, CatchingUp, NoLeader, Rejected, RestoreNeeded, Outdated, OtherLedger, NameConflict,
	DiskFull, DiskError, DiskStalled, Corrupt, TooManyOpenFiles, ClockSkew,
	Fenced, FailoverPending, FailoverSwitch, FailoverVoid, LeaseExpired,
	FencedByRecovery, RecoveryVoid,
	StoreUnavailable, StoreIsBackup, StoreIsPrivate, SweepHeld, ArchiveOverdue, ArchiveIncomplete,
	ArchiveUnreadable, SegmentHidden,
	ErasurePending, KeyStoreUnavailable, KeyStoreNotShared, KeyStoreAtRisk, SubjectKeysMissing,
	MasterKeyUnavailable, SigningKeyLocked, SigningKeyNotWrapped,
	NotSigned, FewKeyHolders, CertificateExpiring, CertificateExpired, AuditGap, ReadLogUnavailable,
	IndexStalled, CompactionStuck, JobFailing, Other,
}

// IsInformational reports whether a node with this condition is still "ok": its data is readable,
// and its configured features work. Every other condition makes a serving node "degraded".
func (c Code) IsInformational() bool {
	switch c {
	case StoreIsPrivate, StoreIsBackup: // no store is configured for the node to write to
		return true
	case SweepHeld, CertificateExpiring, SigningKeyNotWrapped, JobFailing:
		return true
	}
	return false
}

// A Report is a problem's code together with its message. The zero value means no problem.
type Report struct {
	Code    Code
	Message string
}

// Present removes the reports without a message, and returns the others.
func Present(reports ...Report) []Report {
	return slices.DeleteFunc(reports, func(r Report) bool { return r.Message == "" })
}

// Of returns the code for the cause of err, or fallback if the cause has no code. An error type can
// declare its code with a method Condition() Code.
func Of(err error, fallback Code) Code {
	var coded interface{ Condition() Code }
	switch {
	case vfs.IsNoDescriptor(err):
		return TooManyOpenFiles
	case vfs.IsNoSpace(err):
		return DiskFull
	case errors.As(err, &coded) && coded.Condition() != "":
		return coded.Condition()
	case vfs.IsCorrupt(err):
		return Corrupt
	case vfs.IsDiskError(err):
		return DiskError
	}
	return fallback
}
