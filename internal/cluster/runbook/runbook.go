package runbook

import (
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
)

// A Heading is the title of a runbook section. Its anchor appears in JSON responses and in
// installed alert rules, so the text must not change.
type Heading string

// The sections that health reports and doctor findings link to.
const (
	MajorityLost      Heading = "A majority is lost"
	AddressesChanged  Heading = "All addresses changed"
	FullDisk          Heading = "A full disk"
	StalledDisk       Heading = "A stalled disk"
	WrongClock        Heading = "A wrong clock"
	DamagedDisk       Heading = "A damaged disk"
	StoreAway         Heading = "The store is away"
	ArchiveGaps       Heading = "The archive is incomplete"
	ArchiveUnreadable Heading = "The archive is unreadable"
	SegmentHidden     Heading = "A delete marker hides a segment"
	JobFailing        Heading = "A background job keeps failing"
	SettingsDiffer    Heading = "Members have different settings"
	SweepHeld         Heading = "The sweep is held"
	OtherOwner        Heading = "Another cluster owns a store"
	KeyStore          Heading = "The key store cannot be used"
	KeyStoreSettings  Heading = "The key store is in the wrong place"
	KeysMissing       Heading = "Subject keys are missing"
	KeyService        Heading = "The key service is unavailable"
	KeyWrapping       Heading = "A signing key is locked or not wrapped"
	DisksEmpty        Heading = "The disks are empty"
	Restore           Heading = "A restore elsewhere"
	StepsRemain       Heading = "Steps remain after a disaster"
	ExpiryLate        Heading = "Values do not expire"
	SplitBook         Heading = "A tenant owns a part of a book"
	UndecidedBook     Heading = "The node does not decide a book"
	MemberDown        Heading = "A member is down"
	DoesNotStart      Heading = "A node does not start"
	NotReady          Heading = "A node is not ready"
	Refused           Heading = "The cluster refuses a node"
	TwoClusters       Heading = "Two clusters answer"
	Copied            Heading = "A data directory is a copy"
	Upgrade           Heading = "An upgrade is not finished"
	RegionBehind      Heading = "A region is behind"
	RegionLayout      Heading = "Votes and regions"
	Failover          Heading = "A fail-over"
	Recovered         Heading = "A node is fenced by a recovery"
	IndexStalled      Heading = "An index is not built"
	CompactionStuck   Heading = "A compaction is stuck"
	OpenFiles         Heading = "Too many open files"
	NotSigned         Heading = "Checkpoints are not signed"
	FewKeyHolders     Heading = "Too few members hold the signing key"
	Certificate       Heading = "A certificate expires"
	OpenPort          Heading = "A port is open"
	AuditGaps         Heading = "The audit file has gaps"
	ReadLog           Heading = "The read log cannot be written"
	CannotAsk         Heading = "A node cannot be asked"
	Other             Heading = "Any other fault"
)

// Link returns the path of the runbook with the heading's anchor.
func (h Heading) Link() string {
	return "docs/runbook.md#" + strings.ReplaceAll(strings.ToLower(string(h)), " ", "-")
}

// LinkFor returns h.Link() if problem is not empty, and "" otherwise.
func (h Heading) LinkFor(problem string) string {
	if problem == "" {
		return ""
	}
	return h.Link()
}

// For returns the section that explains a condition.
func For(code condition.Code) Heading {
	switch code {
	case condition.Starting, condition.CatchingUp:
		return NotReady
	case condition.NoLeader:
		return MajorityLost
	case condition.Rejected:
		return Refused
	case condition.RestoreNeeded:
		return DisksEmpty
	case condition.Outdated:
		return Upgrade
	case condition.NameConflict, condition.OtherLedger, condition.RecoveryVoid:
		return TwoClusters
	case condition.DiskFull:
		return FullDisk
	case condition.DiskStalled:
		return StalledDisk
	case condition.DiskError, condition.Corrupt:
		return DamagedDisk
	case condition.TooManyOpenFiles:
		return OpenFiles
	case condition.ClockSkew:
		return WrongClock
	case condition.Fenced, condition.FailoverPending, condition.FailoverSwitch, condition.FailoverVoid, condition.LeaseExpired:
		return Failover
	case condition.FencedByRecovery:
		return Recovered
	case condition.StoreUnavailable, condition.StoreIsPrivate, condition.ArchiveOverdue:
		return StoreAway
	case condition.ArchiveIncomplete:
		return ArchiveGaps
	case condition.ArchiveUnreadable:
		return ArchiveUnreadable
	case condition.SegmentHidden:
		return SegmentHidden
	case condition.JobFailing:
		return JobFailing
	case condition.SweepHeld:
		return SweepHeld
	case condition.ErasurePending, condition.KeyStoreUnavailable:
		return KeyStore
	case condition.KeyStoreNotShared, condition.KeyStoreAtRisk:
		return KeyStoreSettings
	case condition.SubjectKeysMissing:
		return KeysMissing
	case condition.MasterKeyUnavailable:
		return KeyService
	case condition.SigningKeyLocked, condition.SigningKeyNotWrapped:
		return KeyWrapping
	case condition.StoreIsBackup:
		return Restore
	case condition.IndexStalled:
		return IndexStalled
	case condition.CompactionStuck:
		return CompactionStuck
	case condition.NotSigned:
		return NotSigned
	case condition.FewKeyHolders:
		return FewKeyHolders
	case condition.CertificateExpiring, condition.CertificateExpired:
		return Certificate
	case condition.AuditGap:
		return AuditGaps
	case condition.ReadLogUnavailable:
		return ReadLog
	}
	return Other
}

// ForTier returns the section for a problem of the cold tier. Most causes are covered by the section
// on the object store.
func ForTier(code condition.Code) Heading {
	switch code {
	case condition.StoreIsBackup, condition.SweepHeld, condition.Corrupt, condition.ArchiveIncomplete:
		return For(code)
	}
	return StoreAway
}

// ForCopy returns the section for a bad copy of a segment: a "file", an "object" or a failed
// "upload".
func ForCopy(what string, code condition.Code) Heading {
	if what == "upload" {
		return ForTier(code)
	}
	if code == condition.SegmentHidden {
		return SegmentHidden
	}
	return DamagedDisk
}
