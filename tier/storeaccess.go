package tier

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// storeAccess says whether the daemon may use the store: its preflight passed, and the archive in it is this cluster's. Until
// then nothing is uploaded or evicted.
type storeAccess struct {
	usable   bool
	report   string // of the preflight; empty before there is one
	problem  string // why the store is not usable
	readOnly bool   // by configuration (readOnlyReason), whatever the store could do
	backoff
}

func (t *Daemon) nextOpen(now time.Time) *work {
	if t.running[jobOpen] > 0 || t.access.readOnly || now.Before(t.access.until) {
		return nil
	}
	token := fmt.Sprintf("node-%d-%016x", t.host.NodeID, t.rand.Uint64())
	return &work{jobOpen, func(ctx context.Context) { t.openStore(ctx, token) }}
}

// openStore runs the preflight and claims the store for this ledger.
func (t *Daemon) openStore(ctx context.Context, token string) {
	report, err := t.preflight(ctx, token)
	line, problem := "", ""
	if err == nil {
		line = nodeapi.Line(report.String())
	}
	switch {
	case err != nil:
		problem = objstore.Trouble(err)
	case !report.Usable():
		problem = line
	default:
		if err = t.claim(ctx); err != nil {
			problem = objstore.Trouble(err)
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
		return
	}
	if problem == "" {
		*o = storeAccess{usable: true, report: line}
		t.unfence()
		t.host.Logger.Info("the object store is ready", "report", line)
		return
	}
	t.metrics.errors[jobOpen].Inc()
	was := o.problem
	o.report, o.problem = line, nodeapi.Line(problem)
	d := o.failed(now, err, t.rand.Float64())
	if o.problem != was { // each problem is logged once, however often it is tried
		t.host.Logger.Warn("the object store cannot be used; writes go on, and every segment stays here", "store",
			t.opts.Store.Name(), "problem", o.problem, "retry_in", d)
	}
}

// preflight tests what the store can do. A store that has another cluster's archive is not tested, since the test writes to
// it.
func (t *Daemon) preflight(ctx context.Context, token string) (objstore.Report, error) {
	if _, err := t.checkOwner(ctx); isForeign(err) {
		return objstore.Report{}, err
	}
	if err := t.checkClaimable(ctx); err != nil {
		return objstore.Report{}, err
	}
	return objstore.PreflightIn(ctx, t.opts.Store, token, t.opts.LockWanted, t.retry.Sleep)
}

// storeWait is the longest time that CheckStore may delay the start of a node: a store that is away must not keep it from
// starting.
const storeWait = 750 * time.Millisecond

// CheckStore returns what is wrong with a store that lacks this node's evicted segments; empty when nothing is. Reads of
// those segments would look like damage, and the archive would be published without them. Only a store that may have been
// replaced since the last start is checked (Options.Moved). CheckStore is called before the first step. The daemon may be
// nil.
func (t *Daemon) CheckStore() (problem string) {
	if t == nil || !t.opts.Moved {
		return ""
	}
	store := t.opts.Store
	ctx, cancel := context.WithTimeout(context.Background(), storeWait)
	defer cancel()
	for _, g := range t.host.Ledger().Placed() {
		if !g.Cold {
			continue
		}
		o, err := store.Head(ctx, g.Object.Name)
		if errors.Is(err, objstore.ErrNotFound) || errors.Is(err, objstore.ErrNoBucket) {
			return fmt.Sprintf("its entries %d to %d are in an object store, and not in %s; "+
				"name the store that has them, by tier.dir or tier.s3.bucket, or copy them there first", g.FirstSeq, g.LastSeq, store.Name())
		}
		if err == nil && uint64(o.Size) != g.Object.Bytes {
			return fmt.Sprintf("%s/%s has %d bytes, and %d are recorded: a folder's files are no "+
				"objects of a bucket; copy them there by scribe tier copy", store.Name(), g.Object.Name, o.Size, g.Object.Bytes)
		}
		if err != nil {
			t.host.Logger.Warn("it is not known whether the object store is the one that has this ledger's segments", "store",
				store.Name(), "problem", objstore.Trouble(err))
		}
		return "" // one segment is enough to tell the store
	}
	return ""
}
