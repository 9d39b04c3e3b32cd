package tier

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// startRound checks archive ownership and plans a round. If the check fails, the round evicts
// nothing.
func (t *Daemon) startRound(ctx context.Context) {
	latest, err := t.checkOwnerRetrying(ctx)
	if err == nil {
		t.locateStore()
		t.measureDisk()
		t.freeStranded(ctx, latest)
		t.classifySegments(ctx)
	}
	t.measureDisk()
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.recordOwnerCheck(ctx, err) {
		return
	}
	t.planRound(t.host.Now())
	if err != nil {
		t.evictions, t.thinnings = nil, nil
	}
}

// recordOwnerCheck records the result of an ownership check, and fences this node if its cluster
// does not own the archive. It reports whether the caller may proceed. The caller must hold mu.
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

// fence stops all work on an archive that this cluster does not own, until a later check succeeds.
// It discards verified uploads that are not yet recorded, since the owner will delete their
// objects. The caller must hold mu.
func (t *Daemon) fence(job job, err error) {
	o := storeAccess{report: t.access.report, problem: nodeapi.Line(objstore.Describe(err)), backoff: t.access.backoff}
	if undecided, ok := errors.AsType[*ownership.Error](err); ok && !undecided.IsProblem() {
		o.problem, o.backoff = "", backoff{until: t.host.Now().Add(ownership.RetryPause)}
	} else {
		t.metrics.errors[job].Inc()
		o.recordFailure(t.host.Now(), err, t.rand.Float64())
		t.logFence(o.problem, err)
		t.fenced.Store(true) // not during a wait, or a member that catches up would fetch every segment
	}
	t.access = o
	t.cancelUploads()
	for name, u := range t.uploads {
		if u.cancel == nil {
			delete(t.uploads, name)
		}
	}
	t.updateVerified()
	t.evictions, t.fetches, t.archive.known = nil, nil, false
	for _, r := range t.requests {
		r.evictions, r.evictionsUnplanned, r.planningEvictions = nil, o.problem == "" && r.stage == stageEvict && r.evict, false
		if r.stage != stageFindLeader && r.stage != stageEnded && r.problem == "" {
			r.problem = o.problem
		}
	}
}

// logFence logs why this node is fenced, once for each owner. The caller must hold mu.
func (t *Daemon) logFence(problem string, err error) {
	owner := "another history" // not the error text, which varies with the newest publication
	if owned, ok := errors.AsType[*archive.OwnerError](err); ok {
		owner = owned.Owner.Cluster
	}
	if t.fencedOwner != owner {
		t.host.Logger.Error("archive is not owned by this cluster; writes continue and all segments stay local", "store",
			t.opts.Store.Name(), "problem", problem)
	}
	t.fencedOwner = owner
}

// unfence lifts the fence. The caller must hold mu.
func (t *Daemon) unfence() {
	t.fencedOwner, t.archive.backoff = "", backoff{}
	t.fenced.Store(false)
}
