package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	// privateProblem is the status message for Options.Private.
	privateProblem = "this node's own folder is no store for a ledger of several members, so it is read-only and " +
		"nothing is uploaded, published or evicted; configure a shared store: tier.backend, tier.dir or tier.s3"
	// backupProblem is the status message for Options.Backup.
	backupProblem = "the ledger was restored from this store, which is therefore read-only: nothing is " +
		"uploaded, published or evicted; to write to it or to a copy, set tier.dir or tier.s3.bucket"
	beingFetched = "which are being fetched"
)

// readOnlyReason returns why the store is read-only, or "" if it is writable.
func (t *Daemon) readOnlyReason() string {
	switch {
	case t.opts.Backup:
		return backupProblem
	case t.opts.Private && len(t.host.Status().Members.Members) > 1:
		return privateProblem
	}
	return ""
}

// updateReadOnly stops writes when the store becomes read-only and resumes them when it becomes
// writable. A backup is read-only. A directory that other members cannot reach is also read-only,
// because segments uploaded there would be lost with this node, and each member would hold a
// different part of the archive. The caller must hold mu.
func (t *Daemon) updateReadOnly() {
	o, why := &t.access, t.readOnlyReason()
	switch {
	case why != "" && !o.readOnly:
		*o = storeAccess{report: o.report, problem: why, readOnly: true}
		t.cancelUploads()
		t.host.Logger.Warn("cold tier is read-only", "store", t.opts.Store.Name(), "problem", why)
	case why == "" && o.readOnly:
		*o = storeAccess{}
		t.host.Logger.Info("cold tier is writable again; no other members remain", "store", t.opts.Store.Name())
	}
	if !o.readOnly {
		return
	}
	for _, r := range t.requests {
		if r.stage != stageEnded {
			r.problem = why
			t.endRequest(r)
		}
	}
}

// The owner of a backup is unaware of a node that was restored from it, and deletes an object some time
// after it has compacted the object's entries. The node therefore fetches its cold segments in the
// background. If an object is gone by then, the newest publication has the same entries in a larger one.

// nextBackup returns a backup check if one is due. The caller must hold mu.
func (t *Daemon) nextBackup(now time.Time) *task {
	if t.running[jobCheckOwner] > 0 || now.Before(t.nextRound) {
		return nil
	}
	if t.nextRound.IsZero() {
		t.setUnfetched(len(t.coldPlacements()), beingFetched)
	}
	t.nextRound = now.Add(t.opts.Interval)
	return &task{jobCheckOwner, t.checkBackup}
}

// checkBackup fetches the segments that exist only in a store that this cluster does not own, as far as
// they fit.
func (t *Daemon) checkBackup(ctx context.Context) {
	cold := t.coldPlacements()
	if len(cold) == 0 {
		t.reportUnfetched(0, "")
		return
	}
	newest, err := t.readNewer(ctx)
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
				err = cmp.Or(t.fetchFromBackup(ctx, p, newest, dropped), err)
			}
		}
	}
	left := len(t.coldPlacements())
	if err == nil || left == 0 || ctx.Err() != nil {
		t.reportUnfetched(left, beingFetched)
		return
	}
	problem := objstore.Describe(err)
	t.reportUnfetched(left, "which cannot be fetched: "+problem)
	if problem != t.fetchProblem {
		t.fetchProblem = problem
		t.host.Logger.Warn("some segments exist only in the backup; will retry", "store", t.opts.Store.Name(), "problem", problem)
	}
}

func (t *Daemon) coldPlacements() []ledger.Placed {
	return slices.DeleteFunc(t.host.Ledger().Placements(), func(p ledger.Placed) bool { return !p.Cold })
}

// readNewer returns the store's published state, or nil if this ledger was restored from that state.
func (t *Daemon) readNewer(ctx context.Context) (*manifest.State, error) {
	now, err := archive.ReadLatest(ctx, t.opts.Store)
	if err != nil || t.host.RestoredFrom(&now) {
		return nil, err
	}
	p, err := archive.ReadWithoutWindow(ctx, t.opts.Store, now)
	if err != nil {
		return nil, err
	}
	return p.State, nil
}

var errNoSpaceToFetch = errors.New("they exceed the free disk space or tier.policy.max_local_bytes")

// fetchFromBackup fetches one segment. isDropped indicates that newest has its entries in another
// object. Such a segment is fetched even beyond Options.MaxLocalBytes.
func (t *Daemon) fetchFromBackup(ctx context.Context, p ledger.Placed, newest *manifest.State, isDropped bool) error {
	l, local := t.host.Ledger(), p.Bytes
	available := t.host.FreeBytes()
	if !isDropped {
		t.mu.Lock()
		available = t.fetchableBytes() // This node cannot evict, so new writes need the rest.
		t.mu.Unlock()
	}
	if p.Bytes > available {
		return errNoSpaceToFetch
	}
	if limit := t.opts.MaxLocalBytes; limit > 0 && !isDropped {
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

// reportUnfetched adds the number of segments that depend on a backup to the status.
func (t *Daemon) reportUnfetched(segments int, why string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.setUnfetched(segments, why)
}

// setUnfetched is reportUnfetched for a caller that holds mu.
func (t *Daemon) setUnfetched(segments int, why string) {
	if !t.opts.Backup {
		return
	}
	t.access.problem = backupProblem
	if segments > 0 {
		t.access.problem = nodeapi.Line(fmt.Sprintf("only this store has %s, %s; %s", humanize.Count(segments, "segment", "segments"), why, backupProblem))
	}
}
