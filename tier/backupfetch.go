package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

// A backupFetcher copies a node's cold segments out of a store that another cluster owns.
//
// The owner of a backup is unaware of a node that was restored from it, and deletes an object some time
// after it has compacted the object's entries. The node therefore fetches its cold segments in the
// background. If an object is gone by then, the newest publication has the same entries in a larger one.
type backupFetcher struct {
	*env
	disk *diskGauge

	loggedProblem string // the last problem that was logged; used only by fetchAll
}

const beingFetched = "which are being fetched"

// fetchAll fetches the segments that exist only in a store that this cluster does not own, as far as
// they fit.
func (j *backupFetcher) fetchAll(ctx context.Context) {
	cold := j.coldPlacements()
	if len(cold) == 0 {
		j.reportUnfetched(0, "")
		return
	}
	newest, err := j.readNewer(ctx)
	isDropped := func(p ledger.Placed) bool {
		if newest == nil {
			return false
		}
		g, ok := newest.Segment(p.FirstSeq)
		return ok && g.Object.Name != p.Object.Name
	}
	for _, dropped := range [...]bool{true, false} { // the objects that may be deleted come first
		for _, p := range cold {
			if ctx.Err() == nil && isDropped(p) == dropped {
				err = cmp.Or(j.fetchFromBackup(ctx, p, newest, dropped), err)
			}
		}
	}
	left := len(j.coldPlacements())
	if err == nil || left == 0 || ctx.Err() != nil {
		j.reportUnfetched(left, beingFetched)
		return
	}
	problem := objstore.Describe(err)
	j.reportUnfetched(left, "which cannot be fetched: "+problem)
	if problem != j.loggedProblem {
		j.loggedProblem = problem
		j.host.Logger.Warn("some segments exist only in the backup; will retry", "store", j.opts.Store.Name(), "problem", problem)
	}
}

// coldPlacements returns the segments that have no local file. It does not require mu.
func (j *backupFetcher) coldPlacements() []ledger.Placed {
	return slices.DeleteFunc(j.host.Ledger().Placements(), func(p ledger.Placed) bool { return !p.Cold })
}

// readNewer returns the store's published state, or nil if this ledger was restored from that state.
func (j *backupFetcher) readNewer(ctx context.Context) (*manifest.State, error) {
	now, err := archive.ReadLatest(ctx, j.opts.Store)
	if err != nil || j.host.RestoredFrom(&now) {
		return nil, err
	}
	p, err := archive.ReadWithoutWindow(ctx, j.opts.Store, now)
	if err != nil {
		return nil, err
	}
	return p.State, nil
}

var errNoSpaceToFetch = errors.New("they exceed the free disk space or tier.policy.max_local_bytes")

// fetchFromBackup fetches one segment. isDropped indicates that newest has its entries in another
// object. Such a segment is fetched even beyond Options.MaxLocalBytes.
func (j *backupFetcher) fetchFromBackup(ctx context.Context, p ledger.Placed, newest *manifest.State, isDropped bool) error {
	l, local := j.host.Ledger(), p.Bytes
	available := j.host.FreeBytes()
	if !isDropped {
		j.mu.Lock()
		available = j.disk.fetchableBytes() // This node cannot evict, so new writes need the rest.
		j.mu.Unlock()
	}
	if p.Bytes > available {
		return errNoSpaceToFetch
	}
	if limit := j.opts.MaxLocalBytes; limit > 0 && !isDropped {
		for _, other := range l.Placements() {
			if !other.Cold {
				local += other.Bytes
			}
		}
		if local > uint64(limit) {
			return errNoSpaceToFetch
		}
	}
	id := tlog.SegmentID(p.FirstSeq, p.LastSeq)
	err := l.Fetch(ctx, id)
	if err != nil && isDropped && ctx.Err() == nil {
		from, _ := newest.Segment(p.FirstSeq)
		err = l.Extract(ctx, id, from)
	}
	if errors.Is(err, ledger.ErrNoSegment) { // compacted meanwhile
		return nil
	}
	return err
}

// reportUnfetched adds the number of segments that depend on a backup to the status. The caller
// must not hold mu.
func (j *backupFetcher) reportUnfetched(segments int, why string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.setUnfetched(segments, why)
}

// setUnfetched is reportUnfetched for a caller that holds mu.
func (j *backupFetcher) setUnfetched(segments int, why string) {
	if !j.opts.Backup {
		return
	}
	j.access.problem = backupProblem
	if segments > 0 {
		j.access.problem = nodeapi.Line(fmt.Sprintf("only this store has %s, %s; %s", humanize.Count(segments, "segment", "segments"), why, backupProblem))
	}
}
