package tier

import (
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// The jobs below are reported through condition.Jobs. The daemon's other jobs delay the archive, so
// Problems reports their first failure.
var (
	thinningJob    = condition.Job{Goal: "thin the metadata tail of an evicted segment"}
	digestListsJob = condition.Job{Goal: "update the digest lists in the object store"}
	signedTimeJob  = condition.Job{Goal: "publish the signed time"}
	keyChangesJob  = condition.Job{Goal: "add the changes of the signing key to the archive"}
	placementJob   = condition.Job{Goal: "read the keys of a segment for regions.placement"}
	listingJob     = condition.Job{Goal: "list the object store to find missing segments"}
	relistingJob   = condition.Job{Goal: "switch a segment to its recorded object"}

	objectScrubJob = condition.Job{Goal: "scrub a segment's object"}
	listScrubJob   = condition.Job{Goal: "scrub a digest list"}
	fileScrubJob   = condition.Job{Goal: "scrub or repair a local file"}
	// objectAccessJob replaces objectScrubJob if the store responds, but withholds the object.
	objectAccessJob = condition.Job{Goal: "scrub an unreadable object, so a restore would fail", Code: condition.ArchiveUnreadable}
	// publishedAccessJob is the same for the published state.
	publishedAccessJob = condition.Job{Goal: "read the published state, so a restore would fail", Code: condition.ArchiveUnreadable}
)

// FailingJobs reports the optional jobs that keep failing. t may be nil.
func (t *Daemon) FailingJobs() []condition.Report {
	if t == nil {
		return nil
	}
	if !t.IsLeader() { // The failures of a former term are never retried here.
		t.jobs.Forget(digestListsJob)
		t.jobs.Forget(signedTimeJob)
		t.jobs.Forget(keyChangesJob)
	}
	t.mu.Lock()
	isUsable := t.access.usable
	t.mu.Unlock()
	if !isUsable {
		return nil // No job runs, and Problems has the reason.
	}
	return t.jobs.Reports()
}

// FailingJobs reports the copies that cannot be scrubbed. It is safe for concurrent use.
func (s *Scrubber) FailingJobs() []condition.Report {
	if len(s.jobs.Reports()) == 0 {
		return nil
	}
	// A failure counts only while this node will repeat the attempt.
	readsAll := s.ReadsObjects()
	if !readsAll {
		s.jobs.Forget(publishedAccessJob)
	}
	hasObject, hasFile := make(map[string]bool), make(map[string]bool)
	objects := s.host.Ledger().Objects()
	s.mu.Lock()
	for _, r := range objects {
		id := objectID(r)
		_, isSuspect := s.suspects[id]
		_, wasSuspect := s.checkedUntil[id]
		_, hasSuspectList := s.suspectLists[id]
		hasObject[id] = readsAll || isSuspect || wasSuspect || hasSuspectList
	}
	s.mu.Unlock()
	for _, c := range s.host.Ledger().Copies() {
		hasFile[c.ID] = true
	}
	for _, job := range [...]condition.Job{objectScrubJob, objectAccessJob, listScrubJob} {
		s.jobs.Retain(job, func(id string) bool { return hasObject[id] })
	}
	s.jobs.Retain(fileScrubJob, func(id string) bool { return hasFile[id] })
	return s.jobs.Reports()
}

// recordObjectRead records whether an object could be read. An object that could not is not known to
// be corrupt, so it is neither repaired nor deleted.
func (s *Scrubber) recordObjectRead(r manifest.Recorded, err error) {
	id, now := objectID(r), s.host.Now()
	if err == nil {
		s.jobs.RecordItem(objectScrubJob, id, now, nil)
		s.jobs.RecordItem(objectAccessJob, id, now, nil)
		return
	}
	err = fmt.Errorf("%w%s", err, objstore.Advice(err))
	switch {
	case errors.Is(err, objstore.ErrArchived):
		s.jobs.RecordFinal(objectAccessJob, id, err)
	case errors.Is(err, objstore.ErrAccessDenied):
		s.jobs.RecordItem(objectAccessJob, id, now, err)
	default:
		s.jobs.RecordItem(objectScrubJob, id, now, err)
	}
}
