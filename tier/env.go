package tier

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// An env is the state that the daemon shares with its jobs. Each job embeds a pointer to it, and has
// its other state in its own fields.
type env struct {
	host     *Host
	scrubber *Scrubber // the same node's scrubber
	opts     Options
	retry    objstore.Retry // for store requests
	metrics  *metrics
	jobs     condition.Jobs // see jobs.go
	wake     chan struct{}  // capacity 1; wakes the goroutine that calls Daemon.Step

	// fenced is set if the archive must not be modified, because it belongs to another cluster or
	// is a backup. Reading it does not require mu.
	fenced atomic.Bool

	// mu guards the fields below and those of every job. It is never held during store or disk I/O.
	// Unless its comment says otherwise, a job's method that takes a context is called without mu, and
	// any other method is called with mu held.
	mu          sync.Mutex
	rand        *rand.Rand
	running     [numJobs]int // tasks in progress, by job
	access      storeAccess
	fencedOwner string // the archive's owner if that is another cluster, or empty
	// last error per job; empty after a success; excludes per-segment errors
	problems [numJobs]condition.Report
}

// randomFloat returns a random number in [0, 1). The caller must not hold mu.
func (e *env) randomFloat() float64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.rand.Float64()
}

// isLeader implements Daemon.IsLeader. It does not require mu.
func (e *env) isLeader() bool {
	st := e.host.Status()
	return st.Role == raft.Leader && e.host.AppliedTerm() == st.Term
}

// recordResult records a task's outcome for Status. A nil error means success. The caller must hold
// mu.
func (e *env) recordResult(job job, err error) {
	if err == nil {
		e.problems[job] = condition.Report{}
		return
	}
	e.problems[job] = condition.Report{Code: condition.Of(err, condition.StoreUnavailable),
		Message: nodeapi.Line(err.Error())}
	e.metrics.errors[job].Inc()
}

// isStoreFailing reports whether the store is unusable, or has failed the check that starts each
// round. The caller must hold mu.
func (e *env) isStoreFailing() bool { return !e.access.usable || e.problems[jobCheckOwner].Code != "" }

// mustKeepFiles reports whether the store is not this cluster's to rely on. The caller must hold mu.
func (e *env) mustKeepFiles() bool { return e.fenced.Load() || e.access.readOnly }

// archiveIdentity returns the identity that the archive must have.
func (e *env) archiveIdentity() archive.Identity {
	return archive.Identity{LedgerID: e.host.LedgerID, Origin: e.host.Ledger().Origin()}
}

// isFormerOwners reports whether an object predates a takeover whose former owner may still need
// it.
func (e *env) isFormerOwners(o objstore.Object) bool {
	return e.host.Ownership != nil && e.host.Ownership.Keeps(o.Modified)
}

// isInFormerStore reports whether Options.Former has a recorded object.
func (e *env) isInFormerStore(ctx context.Context, o manifest.Object) bool {
	if e.opts.Former == nil {
		return false
	}
	isPresent, err := hasObject(ctx, e.opts.Former, o)
	return isPresent && err == nil
}

// checkMounted returns an error if the store is a directory without a claim (mountpoint.go).
func (e *env) checkMounted(ctx context.Context) error {
	return objstore.CheckMounted(ctx, e.opts.Store)
}

// withLogSpace calls write, and calls it again with the space of the log's preallocated files if the
// disk is full. An eviction writes the manifest and a metadata tail before it frees anything.
func (e *env) withLogSpace(write func() error) error {
	err := write()
	if vfs.IsNoSpace(err) && e.host.ReleaseSpace() {
		return write()
	}
	return err
}
