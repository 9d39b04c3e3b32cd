package tier

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

const (
	// privateProblem is the status message for Options.Private.
	privateProblem = "this node's own folder is no store for a ledger of several members, so it is read-only and " +
		"nothing is uploaded, published or evicted; configure a shared store: tier.backend, tier.dir or tier.s3"
	// backupProblem is the status message for Options.Backup.
	backupProblem = "the ledger was restored from this store, which is therefore read-only: nothing is " +
		"uploaded, published or evicted; to write to it or to a copy, set tier.dir or tier.s3.bucket"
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

// A backup may still be the archive of a running cluster. That cluster is unaware of this node. It
// deletes an object once the object has been absent from its published state for
// Options.DeleteAfter. A node restored from a backup therefore polls the backup, and fetches all
// its cold segments once a new publication appears.

// nextBackup returns a backup check if one is due. The caller must hold mu.
func (t *Daemon) nextBackup(now time.Time) *task {
	if t.running[jobCheckOwner] > 0 || now.Before(t.nextRound) {
		return nil
	}
	t.nextRound = now.Add(t.opts.Interval)
	return &task{jobCheckOwner, t.checkBackup}
}

// checkBackup fetches all segments if the backup has changed since this ledger was restored from
// it.
func (t *Daemon) checkBackup(ctx context.Context) {
	cold := 0
	for _, p := range t.host.Ledger().Placements() {
		if p.Cold {
			cold++
		}
	}
	if cold == 0 {
		return
	}
	now, err := archive.ReadLatest(ctx, t.opts.Store)
	if err == nil && t.host.RestoredFrom(&now) {
		return
	}
	if err == nil && !t.backupChanged {
		t.backupChanged = true
		t.host.Logger.Warn("backup is in use as another cluster's archive, which may delete objects; fetching all segments", "store", t.opts.Store.Name(), "segments", cold)
	}
	if err == nil {
		err = t.host.Ledger().FetchAll(ctx, 0, nil)
	}
	if err != nil && ctx.Err() == nil {
		t.host.Logger.Warn("some segments exist only in the backup; will retry", "store", t.opts.Store.Name(), "problem",
			objstore.Describe(err))
	}
}
