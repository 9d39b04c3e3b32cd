package tier

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// storeAccess records whether the daemon may use the store. The store must have passed the
// preflight, and this cluster must own the archive. Until then nothing is uploaded or evicted.
type storeAccess struct {
	usable   bool
	report   string  // preflight report; empty before the first
	problem  string  // why the store is not usable
	surplus  Surplus // of an archive that this cluster does not own
	readOnly bool    // by configuration; see readOnlyReason
	backoff
}

func (t *Daemon) nextOpen(now time.Time) *task {
	if t.running[jobOpen] > 0 || t.access.readOnly || now.Before(t.access.until) {
		return nil
	}
	token := fmt.Sprintf("node-%d-%016x", t.host.NodeID, t.rand.Uint64())
	return &task{jobOpen, func(ctx context.Context) { t.openStore(ctx, token) }}
}

// openStore runs the preflight and claims the store for this ledger.
func (t *Daemon) openStore(ctx context.Context, token string) {
	report, err := t.runPreflight(ctx, token)
	line, problem := "", ""
	if err == nil {
		line = nodeapi.Line(report.String())
	}
	switch {
	case err != nil:
		problem = objstore.Describe(err)
	case !report.Usable():
		problem = line
	default:
		if err = t.owner.claimStore(ctx); err != nil {
			problem = objstore.Describe(err)
		}
	}
	var surplus Surplus
	if isForeign(err) && !ownership.IsWaiting(err) {
		if surplus, _ = t.FindSurplus(ctx, t.host.Ledger()); surplus.Entries > 0 { // else err is the whole report
			err = fmt.Errorf("%s: %w", t.describeSurplus(surplus), err)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	o, now := &t.access, t.host.Now()
	if ctx.Err() != nil || o.readOnly {
		return
	}
	if isForeign(err) {
		t.fence(jobOpen, err)
		o.surplus = surplus
		return
	}
	if problem == "" {
		*o = storeAccess{usable: true, report: line}
		t.unfence()
		t.host.Logger.Info("object store is ready", "report", line)
		return
	}
	t.metrics.errors[jobOpen].Inc()
	was := o.problem
	o.report, o.problem = line, nodeapi.Line(problem)
	d := o.recordFailure(now, err, t.rand.Float64())
	if o.problem != was { // log each distinct problem once
		t.host.Logger.Warn("object store is unusable; writes continue and all segments stay local", "store",
			t.opts.Store.Name(), "problem", o.problem, "retry_in", d)
	}
}

// runPreflight tests the store's capabilities. It skips a store with another cluster's archive,
// because the test writes to the store.
func (t *Daemon) runPreflight(ctx context.Context, token string) (objstore.Report, error) {
	if _, err := t.owner.check(ctx); isForeign(err) {
		return objstore.Report{}, err
	}
	if err := t.checkClaimable(ctx); err != nil {
		return objstore.Report{}, err
	}
	return objstore.Preflight(ctx, t.unguarded, token, t.opts.LockWanted, t.retry.Sleep)
}

// checkStoreTimeout limits how long CheckStore delays startup. An unreachable store must not keep a
// node from starting.
const checkStoreTimeout = 750 * time.Millisecond

// CheckStore returns a problem if the store lacks this node's evicted segments, and otherwise "".
// Reads of those segments would look like corruption, unless Options.Former has them.
// It checks only a store that may have been replaced since the last start (Options.Moved).
// Call it before the first Step. t may be nil.
func (t *Daemon) CheckStore() (problem string) {
	if t == nil || !t.opts.Moved {
		return ""
	}
	store := t.opts.Store
	ctx, cancel := context.WithTimeout(context.Background(), checkStoreTimeout)
	defer cancel()
	needsFormer := false
	for _, g := range t.host.Ledger().Placements() {
		if !g.Cold || (needsFormer && t.isInFormerStore(ctx, g.Object)) {
			continue
		}
		o, err := store.Head(ctx, g.Object.Name)
		if errors.Is(err, objstore.ErrNotFound) && t.isInFormerStore(ctx, g.Object) {
			needsFormer = true // only a segment that the former store lacks needs another request
			continue
		}
		if errors.Is(err, objstore.ErrNotFound) || errors.Is(err, objstore.ErrNoBucket) {
			return fmt.Sprintf("entries %d to %d were evicted to an object store, but are not in %s; "+
				"set tier.dir or tier.s3.bucket to the store that has them, or copy them to this store first", g.FirstSeq, g.LastSeq, store.Name())
		}
		if err == nil && uint64(o.Size) != g.Object.Bytes {
			return fmt.Sprintf("%s/%s has %d bytes, but %d are recorded: the files of a folder store cannot be "+
				"copied to a bucket directly; use scribe tier copy", store.Name(), g.Object.Name, o.Size, g.Object.Bytes)
		}
		if err != nil {
			t.host.Logger.Warn("could not verify that the object store has this ledger's segments", "store",
				store.Name(), "problem", objstore.Describe(err))
		}
		return "" // one segment is enough to identify the store
	}
	return ""
}
