package node

import (
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// smallWriteBytes is an upper bound for the size of a put with a short key.
const smallWriteBytes = 64

// admission decides whether the node can accept writes. Writes must be rejected before they enter
// the log, because an entry cannot be taken back. admission has no state of its own and is safe for
// concurrent use.
type admission struct {
	log         *wal.Log
	ledger      *ledger.Ledger
	status      *atomic.Pointer[raft.Status]
	failover    *failover.Agent
	descriptors *descriptorMonitor
	disk        *diskMonitor
	memberDisks *memberDisks
}

// check reports whether writes must wait, for the flusher or for a failover lease. It returns a
// rejection if no write can be accepted.
func (a *admission) check() (wait bool, rejection *nodeapi.Unavailable) { return a.checkRows(0, 0) }

// checkRows is check for writes with index rows. The arguments are those of Ledger.RowBacklog.
func (a *admission) checkRows(ahead, rows int64) (wait bool, rejection *nodeapi.Unavailable) {
	if wait, rejection = a.failover.Admit(); wait || rejection != nil {
		return wait, rejection
	}
	full, cause := a.ledger.RowBacklog(ahead, rows)
	switch {
	case full && vfs.IsNoSpace(cause):
		return false, &nodeapi.Unavailable{Reason: nodeapi.DiskFull, Cause: condition.DiskFull,
			Detail: "the disk is full: segments cannot be written; free space and retry"}
	case full && vfs.IsNoDescriptor(cause):
		return false, &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Cause: condition.TooManyOpenFiles,
			Detail: a.descriptors.describeFault()}
	case full && cause != nil:
		return false, &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Cause: condition.DiskError,
			Detail: "segments cannot be written: " + cause.Error()}
	}
	return full, nil
}

// checkBatch returns an error if a batch of count client commands, totaling size bytes, must be
// rejected. The causes are a low local disk, no quorum with free space, and a log that lacks file
// descriptors or space.
func (a *admission) checkBatch(size, count int) *nodeapi.Unavailable {
	if fault := a.lowDiskFault(); fault != "" {
		return &nodeapi.Unavailable{Reason: nodeapi.DiskFull, Detail: fault}
	}
	if rejection := a.checkDescriptors(size, count); rejection != nil {
		return rejection
	}
	return a.checkLogSpace(size, count)
}

// checkDescriptors rejects a batch that needs a new log file while no file can be opened.
func (a *admission) checkDescriptors(size, count int) *nodeapi.Unavailable {
	if a.disk.logBytesNeeded(size, count) <= a.log.ActiveCapacity() {
		return nil
	}
	err := a.descriptors.probe()
	if err == nil {
		return nil
	}
	a.descriptors.record(err)
	return &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: a.descriptors.describeFault()}
}

// checkLogSpace rejects a batch that the log has no space for.
func (a *admission) checkLogSpace(size, count int) *nodeapi.Unavailable {
	if a.disk.fitsInLog(size, count) {
		return nil
	}
	// The batch needs a new log file, which is allocated whole.
	err := a.disk.checkSpaceForFile(max(a.disk.logBytesNeeded(size, count), a.log.FileBytes()))
	if err == nil && !a.disk.logFull.Load() {
		return nil
	}
	detail := "the last attempt to allocate log space failed"
	if err != nil {
		detail = err.Error()
	}
	return &nodeapi.Unavailable{Reason: nodeapi.DiskFull,
		Detail: "the disk is full: " + detail + "; free space and retry"}
}

// lowDiskFault returns the reason why this leader rejects writes for low disk space, or "". Writes
// are rejected if the leader's own disk is below the reserve, or if no quorum has space. Log space
// is not considered.
func (a *admission) lowDiskFault() string {
	if a.status.Load().Role != raft.Leader {
		return ""
	}
	if d := a.disk.describeLowDisk(); d != "" {
		return "the disk is full: " + d + "; free space and retry"
	}
	if fault := a.memberDisks.fault.Load(); fault != nil {
		return *fault
	}
	return ""
}

// spaceFault returns the reason why writes are rejected for lack of space, or the zero Report if they are not.
func (a *admission) spaceFault() condition.Report {
	if fault := a.lowDiskFault(); fault != "" {
		return diskFull(fault)
	}
	if a.forwardsWrites() {
		return condition.Report{}
	}
	if a.descriptors.exhausted.Load() && a.disk.logBytesNeeded(smallWriteBytes, 1) > a.log.ActiveCapacity() {
		return condition.Report{Code: condition.TooManyOpenFiles, Message: a.descriptors.describeFault()}
	}
	if a.disk.logFull.Load() && !a.disk.fitsInLog(smallWriteBytes, 1) {
		return diskFull("the disk is full: the last attempt to allocate log space failed")
	}
	return condition.Report{}
}

// writesFault returns the reason why even a small write would be rejected. It returns the zero
// Report if the write would be accepted or only delayed.
func (a *admission) writesFault() condition.Report {
	_, rejection := a.failover.Admit()
	if rejection == nil && !a.forwardsWrites() {
		_, rejection = a.check()
	}
	if rejection != nil {
		return condition.Report{Code: rejection.Cause, Message: rejection.Detail}
	}
	return a.spaceFault()
}

// forwardsWrites reports whether writes go to another leader, so that this node's disk does not stop them.
func (a *admission) forwardsWrites() bool {
	st := a.status.Load()
	return st.Leader != 0 && st.Role != raft.Leader
}

// warnings describes the operations that keep failing but do not cause rejections yet.
func (a *admission) warnings() (out []condition.Report) {
	if a.descriptors.exhausted.Load() {
		out = append(out, condition.Report{Code: condition.TooManyOpenFiles, Message: a.descriptors.describeFault()})
	}
	if d := a.disk.describeLowDisk(); d != "" && a.status.Load().Role != raft.Leader {
		out = append(out, diskFull("the disk is full: "+d+"; this node will fetch the missing entries once it has space"))
	}
	// This follows the full disk, which may be its cause.
	if _, err := a.ledger.Installed(); err != nil {
		out = append(out, condition.Report{Code: condition.Of(err, condition.DiskError),
			Message: "segments cannot be written, so the log is growing; retrying: " + err.Error()})
	}
	if a.disk.logFull.Load() {
		out = append(out, diskFull("no space for the next log file; writes are refused once the current one is full"))
	}
	return out
}

func diskFull(message string) condition.Report {
	return condition.Report{Code: condition.DiskFull, Message: message}
}
