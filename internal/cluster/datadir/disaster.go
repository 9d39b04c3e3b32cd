package datadir

import (
	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
)

// Disaster returns the restore or recovery that has created the directory's cluster. It returns the
// zero Event on a node that has joined since, and if an earlier version first started the cluster.
func (s *Dir) Disaster() checklist.Event { return s.location.current.Disaster }

// findDisaster returns the event to record in LOCATION for this start. It must run before the file
// is updated, because the file's previous content shows whether this is the cluster's first start.
func (k *locationKeeper) findDisaster(id *identity.Record, isNew bool) checklist.Event {
	was := k.recorded
	event := checklist.Event{Cluster: id.ClusterID}
	hasChangedCluster := was.ClusterID != "" && was.ClusterID != id.ClusterID
	switch {
	case was.Disaster.Cluster == id.ClusterID:
		return was.Disaster
	case isNew && k.opts.Restore != nil:
		event.Cause, event.Backup = checklist.Restore, k.opts.RestoredBackup
	case was.IsUnstartedIn(id.ClusterID):
		event.Cause, event.Backup = checklist.Restore, was.Disaster.Backup
	case hasChangedCluster && isRecoveredFromLoss(id):
		event.Cause = checklist.Recovery
	default:
		return checklist.Event{}
	}
	event.Micros = k.opts.Wall().UnixMicro()
	return event
}

// isRecoveredFromLoss reports whether scribe recover has created the cluster, and has done more than
// change its addresses.
func isRecoveredFromLoss(id *identity.Record) bool {
	if endorsement := id.Endorsement(); endorsement != nil {
		hadOtherMembers := len(id.Contacts) > 0 || len(id.Founding) > 1
		return endorsement.Index != 0 && hadOtherMembers
	}
	// A failover sets Recovered too. Any other recovery without an endorsement may be that of a copy.
	hasFailedOver := id.Failover != nil && id.Failover.Cluster == id.ClusterID
	return id.Recovered != nil && !hasFailedOver
}
