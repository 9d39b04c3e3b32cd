package tier

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

const (
	// privateProblem is the problem of Options.Private.
	privateProblem = "this node's own folder is no store for a ledger of several members: what is in it is read, and " +
		"nothing is uploaded, published or evicted; name a store all members reach: tier.backend, tier.dir or tier.s3"
	// backupProblem is that of Options.Backup.
	backupProblem = "the ledger was restored from this store, which is read and never written, so nothing is uploaded, published " +
		"or evicted; to go on in it, or in a copy of it, name that one: tier.dir or tier.s3.bucket"
)

// readOnlyReason returns why the store is only read; empty when it may be written.
func (t *Daemon) readOnlyReason() string {
	switch {
	case t.opts.Backup:
		return backupProblem
	case t.opts.Private && len(t.host.Status().Members.Members) > 1:
		return privateProblem
	}
	return ""
}

// updateReadOnly stops all writes to a store that is only to be read, and resumes them when the reason is gone. One such
// store is a backup. Another is a folder that the other members do not reach: segments uploaded there would be lost to them
// with this node, and each member's folder would have another part of the archive. The caller holds mu.
func (t *Daemon) updateReadOnly() {
	o, why := &t.access, t.readOnlyReason()
	switch {
	case why != "" && !o.readOnly:
		*o = storeAccess{report: o.report, problem: why, readOnly: true}
		t.cancelUploads()
		t.host.Logger.Warn("the cold tier is read, and not used otherwise", "store", t.opts.Store.Name(), "problem", why)
	case why == "" && o.readOnly:
		*o = storeAccess{}
		t.host.Logger.Info("the cold tier is used again: there are no other members any more", "store", t.opts.Store.Name())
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

// A backup may still be the archive of a running cluster. That cluster does not know of this node and deletes the objects
// that it no longer needs, Options.DeleteAfter after it has published without them. So a node that was restored from a backup
// watches it for new publications, and once there is one, fetches every segment that it has no file of.

// nextBackup returns the next check of the backup, if one is due. The caller holds mu.
func (t *Daemon) nextBackup(now time.Time) *work {
	if t.running[jobCheckOwner] > 0 || now.Before(t.nextRound) {
		return nil
	}
	t.nextRound = now.Add(t.opts.Interval)
	return &work{jobCheckOwner, t.checkBackup}
}

// checkBackup fetches all segments if the backup has changed since this ledger was restored from it.
func (t *Daemon) checkBackup(ctx context.Context) {
	cold := 0
	for _, p := range t.host.Ledger().Placed() {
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
		t.host.Logger.Warn("the backup that this ledger was restored from is at work as another cluster's archive, which deletes "+
			"what it does not need; every segment is fetched", "store", t.opts.Store.Name(), "segments", cold)
	}
	if err == nil {
		err = t.host.Ledger().FetchAll(ctx, 0, nil)
	}
	if err != nil && ctx.Err() == nil {
		t.host.Logger.Warn("segments are still in the backup alone; it is tried again", "store", t.opts.Store.Name(), "problem",
			objstore.Trouble(err))
	}
}
