package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// The log records that a segment has an object, but not in which store. A store that was replaced or
// emptied therefore has gaps: recorded objects that it lacks. Options.Moved cannot identify such a
// store, because members change their stores one at a time, and a bucket can be emptied at any time.
//
// Every member instead compares a listing of the store with the log, and uploads the objects for
// which it has a source (refill.go). The leader also does so before each publication. The scrubber
// is not enough for this: it reads slowly, can be turned off, and blocks evictions during a repair.

// A gap is a recorded object that the store lacks, or has with another size.
type gap struct {
	recorded manifest.Recorded // immutable
	since    time.Time
	// isConfirmed indicates that the leader found the gap, or that a follower found it twice. The delay
	// lets the leader upload first, and lets a lagging follower learn that the object is obsolete.
	isConfirmed bool
	failure
}

// findGaps lists the store, updates the gaps, and returns the names of the objects that the store
// lacks. objects is the result of an earlier call of Ledger.Objects.
func (j *refiller) findGaps(ctx context.Context, objects []manifest.Recorded) (map[string]bool, error) {
	missing, pages, err := j.listMissing(ctx, objects)
	if err != nil {
		return nil, fmt.Errorf("check that the store has all segments: %w", err)
	}
	j.jobs.Forget(listingJob) // The listing of a publication counts too.
	for _, r := range j.replaceGaps(objects, missing, pages) {
		j.scrubber.recheckRefilled(ctx, r)
	}
	return missing, nil
}

// listMissing returns the names of the objects that the store lacks, and the listing's page count.
func (j *refiller) listMissing(ctx context.Context, objects []manifest.Recorded) (missing map[string]bool, pages int, err error) {
	if len(objects) == 0 {
		return nil, 1, nil
	}
	listed, pages, err := listSegmentObjects(ctx, j.opts.Store, j.retry)
	if err != nil {
		return nil, 0, err
	}
	missing = make(map[string]bool)
	for _, r := range objects {
		if uint64(listed[r.Object.Name].Size) == r.Object.Bytes {
			continue
		}
		if len(missing) == 0 { // a listing can be stale, so it is trusted only after one confirmed gap
			isPresent, err := hasObject(ctx, j.opts.Store, r.Object)
			if err != nil {
				return nil, 0, err
			}
			if isPresent {
				continue
			}
		}
		missing[r.Object.Name] = true
	}
	if len(missing) == 0 {
		return nil, pages, nil
	}
	return missing, pages, j.scrubber.checkMounted(ctx)
}

// hasObject reports whether store has an object with the recorded name and size.
func hasObject(ctx context.Context, store objstore.Store, o manifest.Object) (bool, error) {
	found, err := store.Head(ctx, o.Name)
	if errors.Is(err, objstore.ErrNotFound) || vfs.IsCorrupt(err) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return uint64(found.Size) == o.Bytes, nil
}

// replaceGaps records the result of a listing and schedules the next one. It returns the objects
// whose gaps another member or an operator has closed. The caller must not hold mu.
func (j *refiller) replaceGaps(objects []manifest.Recorded, missing map[string]bool, pages int) (closed []manifest.Recorded) {
	j.mu.Lock()
	defer j.mu.Unlock()
	now := j.host.Now()
	gaps := make(map[string]*gap, len(missing))
	for _, r := range objects {
		name := r.Object.Name
		known := j.byName[name]
		switch {
		case missing[name] && known == nil:
			gaps[name] = &gap{recorded: r, since: now, isConfirmed: j.isLeader()}
		case missing[name]:
			known.isConfirmed = true
			gaps[name] = known
		case known != nil:
			closed = append(closed, r)
		}
	}
	if len(gaps) > 0 && len(j.byName) == 0 {
		j.host.Logger.Warn("object store lacks recorded segments; uploading them again", "store", j.opts.Store.Name(),
			"segments", len(gaps))
		j.onFirstGap()
	}
	j.byName = gaps
	rounds := pages
	if len(gaps) == 0 {
		rounds *= presenceRounds
	}
	j.listAt = now.Add(time.Duration(rounds) * j.opts.Interval)
	return closed
}

// confirmedGaps returns the confirmed gaps, in no order.
func (j *refiller) confirmedGaps() []*gap {
	if !j.access.usable {
		return nil // the store is no longer listed
	}
	all := slices.Collect(maps.Values(j.byName))
	return slices.DeleteFunc(all, func(g *gap) bool { return !g.isConfirmed })
}

// hasGap reports whether the store is known to lack a recorded object.
func (j *refiller) hasGap(o manifest.Object) bool { return j.byName[o.Name] != nil }

// hasGaps reports whether the store is known to lack any recorded object.
func (j *refiller) hasGaps() bool { return len(j.byName) > 0 }

// problem describes the gaps, and the error of the one that has failed most often.
func (j *refiller) problem() condition.Report {
	gaps := j.confirmedGaps()
	if len(gaps) == 0 {
		return condition.Report{}
	}
	worst := slices.MinFunc(gaps, func(a, b *gap) int {
		return cmp.Or(cmp.Compare(b.failures, a.failures), cmp.Compare(a.recorded.FirstSeq, b.recorded.FirstSeq))
	})
	progress := "the upload is in progress"
	if worst.failures > 0 {
		progress = fmt.Sprintf("cannot upload entries %d to %d: %s", worst.recorded.FirstSeq, worst.recorded.LastSeq, worst.problem)
	}
	message := fmt.Sprintf("the archive is incomplete: the store lacks %s; %s", humanize.Count(len(gaps), "segment", "segments"), progress)
	return condition.Report{Code: condition.ArchiveIncomplete, Message: nodeapi.Line(message)}
}

// addGaps counts the gaps as segments that are waiting for upload.
func (j *refiller) addGaps(st *nodeapi.TierStatus, now time.Time) {
	for _, g := range j.confirmedGaps() {
		st.Waiting++
		st.WaitingBytes += g.recorded.Object.Bytes
		st.WaitingAge = max(st.WaitingAge, now.Sub(g.since))
	}
}
