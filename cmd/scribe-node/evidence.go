package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

const (
	// inspectInterval is the time between inspections of the store, and inspectTimeout limits one.
	inspectInterval = time.Second
	inspectTimeout  = 10 * time.Second
	// keptPublications is how many publications a storeWatch keeps. A bootstrap may finish with a
	// publication that has just been superseded.
	keptPublications = 3
)

// A storeWatch inspects a new node's object store in the background, so that a slow store delays
// only a bootstrap and never a join. It never writes to the store.
type storeWatch struct {
	opts     node.Options
	restores bool
	changed  chan struct{} // capacity 1; signaled after each inspection
	stop     func()        // waits for the goroutine

	mu           sync.Mutex
	store        bootstrap.Store
	inspected    bool
	publications []*archive.Published // oldest first
}

// watchStore starts to inspect opts.SourceTier. If restores is set, it also reads the newest
// publication.
func watchStore(opts node.Options, restores bool) *storeWatch {
	opts.Tier = opts.SourceTier()
	w := &storeWatch{opts: opts, restores: restores, changed: make(chan struct{}, 1), stop: func() {}, inspected: opts.Tier == nil}
	if opts.Tier == nil {
		return w
	}
	w.store = bootstrap.Store{Name: opts.Tier.Store.Name(), Problem: "it has not responded yet"}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	w.stop = func() { cancel(); running.Wait() }
	running.Go(func() {
		for w.inspect(ctx); backoff.Sleep(ctx, inspectInterval) == nil; {
			w.inspect(ctx)
		}
	})
	return w
}

func (w *storeWatch) inspect(ctx context.Context) {
	limited, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	store := node.InspectStore(limited, w.opts.Tier)
	var read *archive.Published
	if w.restores && store.Published && !w.hasNewest(limited) {
		var err error
		if read, err = node.ReadArchive(ctx, w.opts); err != nil && !errors.Is(err, context.Canceled) {
			store.Problem = objstore.Describe(err)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	store.WasInUse = w.store.WasInUse || w.store.InUse
	w.store, w.inspected = store, true
	if read != nil {
		w.publications = append(w.publications[max(0, len(w.publications)+1-keptPublications):], read)
	}
	trySignal(w.changed)
}

// hasNewest reports whether the last publication that was read is still the newest.
func (w *storeWatch) hasNewest(ctx context.Context) bool {
	_, read := w.evaluate(bootstrap.Member{})
	latest, err := archive.ReadLatest(ctx, w.opts.Tier.Store)
	return read != nil && err == nil && latest.Version == read.Version && latest.ManifestSHA256 == read.SHA256
}

// evaluate applies the bootstrap rule to the store and to a member that was found, if any. It also
// returns the newest publication that was read, or nil.
func (w *storeWatch) evaluate(member bootstrap.Member) (v bootstrap.Verdict, newest *archive.Published) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n := len(w.publications); n > 0 {
		newest = w.publications[n-1]
	}
	return bootstrap.Evaluate(bootstrap.Evidence{Member: member, Store: w.store, Restores: w.restores}), newest
}

// publication returns the publication with the given manifest hash, or nil if it was not read.
func (w *storeWatch) publication(manifest merkle.Hash) (found *archive.Published) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.publications {
		if p.SHA256 == manifest {
			found = p
		}
	}
	return found
}

// conditionOf returns the condition of a node that waits because of v.
func (w *storeWatch) conditionOf(v bootstrap.Verdict) condition.Code {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case v.Action == bootstrap.Join:
		return condition.Rejected
	case v.Action == bootstrap.WaitForRestore:
		return condition.RestoreNeeded
	case v.Action == bootstrap.WaitForStore && w.inspected:
		return condition.StoreUnavailable
	}
	return condition.Starting
}
