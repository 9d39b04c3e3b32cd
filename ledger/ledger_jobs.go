package ledger

import (
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/tlog"
)

// The ledger works without the results of these jobs, but more slowly or with more disk space.
var (
	filterFilesJob = condition.Job{Goal: "update the folder of key filters"}
	filterJob      = condition.Job{Goal: "build the key filter of a segment"}
	keyIndexJob    = condition.Job{Goal: "update the key index"}
	indexListJob   = condition.Job{Goal: "prepare a segment for the key index"}
	proofBlocksJob = condition.Job{Goal: "store the proof blocks of an evicted segment"}
	removalJob     = condition.Job{Goal: "remove obsolete segment files"}
)

// FailingJobs reports the work on key filters, the key index, proof blocks and obsolete files
// that keeps failing. It is safe for concurrent use.
func (l *Ledger) FailingJobs() []condition.Report { return l.jobs.Reports() }

// retainRetried drops the failures of the segments for which job has no retry.
func (l *Ledger) retainRetried(job condition.Job, retries map[tlog.Descriptor]filterRetry) {
	l.jobs.Retain(job, func(id string) bool {
		first, last, _ := tlog.ParseSegmentID(id)
		for segment := range retries {
			if segment.FirstSeq == first && segment.LastSeq == last {
				return true
			}
		}
		return false
	})
}
