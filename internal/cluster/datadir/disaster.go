package datadir

import (
	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/wal"
)

// Disaster returns the restore, recovery or failover that has created the directory's cluster, and its
// risks. Both are zero on a node that has joined since.
func (s *Dir) Disaster() (checklist.Event, checklist.Risks) {
	return s.location.current.Disaster, s.location.current.Risks
}

// A start has what Open knows about a directory beyond IDENTITY and LOCATION.
type start struct {
	isNew       bool // this start has created the directory
	hasRun      bool // see the function
	isProtected bool // the ledger has access keys
}

// hasRun reports whether a cluster has run on a log since its restore or the recovery of its only member.
// LOCATION cannot tell, because an embedded ledger of an earlier version never wrote that file.
func hasRun(log *wal.Log) bool {
	last := log.LastIndex()
	if last < log.FirstIndex() {
		return log.HardState().Vote != 0
	}

	// A leader begins its term with an empty entry. Only a recovery begins one with a membership.
	entries, err := log.Entries(last, last+1, 0)
	if err != nil || entries[0].Kind != raft.EntryMembers {
		return true
	}
	previousTerm, err := log.Term(last - 1)
	return err == nil && previousTerm == entries[0].Term
}

// findDisaster returns the event and the risks to record in LOCATION for this start. It must run before
// the file is updated, because the file's previous content shows whether this is the cluster's first start.
func (k *locationKeeper) findDisaster(id *identity.Record, s start) (checklist.Event, checklist.Risks) {
	if k.recorded.Disaster.Cluster == id.ClusterID {
		return k.recorded.Disaster, k.recorded.Risks
	}

	cause := k.findCause(id, s)
	if cause == "" {
		return checklist.Event{}, checklist.Risks{}
	}

	event := checklist.Event{Cluster: id.ClusterID, Cause: cause, Micros: k.opts.Wall().UnixMicro()}
	switch {
	case s.isNew:
		event.Backup = k.opts.RestoredBackup
	case cause == checklist.Restore:
		event.Backup = k.recorded.Disaster.Backup
	}

	risks := checklist.Risks{LacksCaptures: true, LacksRevocations: s.isProtected}
	if cause == checklist.Failover {
		// The successor continues with the same key store, and must not wait for it.
		return event, risks
	}

	// The signing key endorses only the recovery of a directory that was its cluster's latest state.
	isLiveSurvivor := cause == checklist.Recovery && id.Endorsement() != nil
	risks.BlocksApplications = s.isProtected && !isLiveSurvivor && !k.isEmbedded()
	risks.Keys = k.opts.InspectKeys(id.LedgerID())
	return event, risks
}

// findCause returns the cause of the event that this start follows directly, or "".
func (k *locationKeeper) findCause(id *identity.Record, s start) string {
	if s.isNew {
		// scribe restore opens its directory without a place, and that is not the first start.
		if k.opts.Restore != nil && !k.isEmbedded() {
			return checklist.Restore
		}
		return ""
	}

	was := k.recorded
	hasChangedCluster := was.ClusterID != "" && was.ClusterID != id.ClusterID && !k.isEmbedded()
	isFirstInCluster := hasChangedCluster || !s.hasRun
	hasFailedOver := id.Failover != nil && id.Failover.Cluster == id.ClusterID
	switch {
	case id.Recovered != nil && hasFailedOver:
		if hasChangedCluster {
			return checklist.Failover
		}
	case isFirstInCluster && isRecoveredFromLoss(id):
		return checklist.Recovery
	case was.IsUnstartedIn(id.LogCluster()) && was.Disaster.Cluster == "" && !s.hasRun:
		// The log keeps its cluster if scribe recover has since changed only the address.
		return checklist.Restore
	}
	return ""
}

// isRecoveredFromLoss reports whether scribe recover has done more than change the cluster's addresses.
// It does not apply after a failover, which sets Recovered too.
func isRecoveredFromLoss(id *identity.Record) bool {
	if endorsement := id.Endorsement(); endorsement != nil {
		hadOtherMembers := len(id.Contacts) > 0 || len(id.Founding) > 1
		return endorsement.Index != 0 && hadOtherMembers
	}
	return id.Recovered != nil // A recovery without an endorsement may be that of a copy.
}
