package tier

import (
	"errors"

	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// fence stops all work on an archive that this cluster does not own, until a later check succeeds.
// The caller must hold mu.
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
	t.uploads.discardAll()
	t.placement.dropPlan()
	t.archive.forgetPublished()
	t.requests.noteFence(o.problem)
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
	t.fencedOwner = ""
	t.fenced.Store(false)
	t.archive.endBackoff()
}
