package tier

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// startRound checks who owns the archive, then plans a round. When the check fails nothing is evicted in this round.
func (t *Daemon) startRound(ctx context.Context) {
	_, err := t.checkOwnerRetrying(ctx)
	if err == nil {
		t.survey(ctx)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.recordOwnerCheck(ctx, err) {
		return
	}
	t.planRound(t.host.Now())
	if err != nil {
		t.evictions = nil
	}
}

// recordOwnerCheck records the outcome of an owner check, and fences this node if the archive is not its cluster's. It says
// whether the caller may go on. The caller holds mu.
func (t *Daemon) recordOwnerCheck(ctx context.Context, err error) bool {
	if ctx.Err() != nil || !t.access.usable {
		return false
	}
	if isForeign(err) {
		t.fence(jobCheckOwner, err)
		return false
	}
	t.recordResult(jobCheckOwner, err)
	return true
}

// fence stops all work on an archive that is not this cluster's, until a later check finds that it is. Verified uploads that
// are not recorded yet are forgotten, since the archive's owner deletes their objects. The caller holds mu.
func (t *Daemon) fence(job job, err error) {
	t.metrics.errors[job].Inc()
	owner := "another history" // the error names its newest publication, which changes
	if owned := (*archive.OwnerError)(nil); errors.As(err, &owned) {
		owner = owned.Owner.Cluster
	}
	o := storeAccess{report: t.access.report, problem: nodeapi.Line(objstore.Trouble(err)), backoff: t.access.backoff}
	o.failed(t.host.Now(), err, t.rand.Float64())
	t.access = o
	if t.fencedOwner != owner {
		t.host.Logger.Error("the archive is not this cluster's; writes go on, and every segment stays here", "store",
			t.opts.Store.Name(), "problem", o.problem)
	}
	t.fencedOwner = owner
	t.fenced.Store(true)
	t.cancelUploads()
	for name, u := range t.uploads {
		if u.cancel == nil {
			delete(t.uploads, name)
		}
	}
	t.updateVerified()
	t.evictions, t.fetches, t.archive.known = nil, nil, false
	for _, r := range t.requests {
		r.evictions, r.evictionsUnplanned = nil, false
		if r.stage != stageFindLeader && r.stage != stageEnded && r.problem == "" {
			r.problem = o.problem
		}
	}
}

// unfence ends a fence. The caller holds mu.
func (t *Daemon) unfence() {
	t.fencedOwner, t.archive.backoff = "", backoff{}
	t.fenced.Store(false)
}
