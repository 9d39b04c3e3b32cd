package tier

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// The leader uploads a digest list with each large segment, from which other members build the
// segment's key filter and their key index. The log does not record lists, and readers verify them. A
// missing list costs only a scan of the segment, so its failure fails no upload and is only a notice.
// The scrubber replaces corrupt lists (scrubdigests.go).

// digestState schedules reconcileDigestLists.
type digestState struct {
	backoff
	isListMissing bool // an upload has failed since the last reconciliation began
}

var _ ledger.DigestListStore = (*Cold)(nil)

// FetchDigestList implements ledger.DigestListStore with one request.
func (c *Cold) FetchDigestList(ctx context.Context, segment tlog.Descriptor, off, n uint64) (io.ReadCloser, error) {
	name := objstore.DigestListName(segment.FirstSeq, segment.LastSeq, segment.Root)
	r, err := c.store.Get(ctx, name, int64(off), int64(n))
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return nil, fs.ErrNotExist
	case errors.Is(err, objstore.ErrRange):
		return nil, &vfs.CorruptError{File: name, Reason: "the digest list is truncated"}
	case vfs.IsCorrupt(err):
		return nil, err
	case err != nil:
		return nil, objstore.Unavailable(name, err)
	}
	return &coldBody{r, name}, nil
}

func (t *Daemon) needsDigestList(r manifest.Recorded) bool {
	return t.host.Ledger().NeedsDigestList(manifest.Range{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq})
}

// addDigestList uploads the list of a segment whose object is not recorded yet, so that no member
// evicts the segment before its list exists.
func (t *Daemon) addDigestList(ctx context.Context, g *manifest.Segment) {
	r := manifest.Recorded{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Root: g.Root}
	if !t.needsDigestList(r) {
		return
	}
	if err := t.uploadDigestList(ctx, r); err != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.digests.isListMissing = true // reconcileDigestLists retries and reports
	}
}

func descriptorOfRecorded(r manifest.Recorded) tlog.Descriptor {
	return tlog.Descriptor{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq, Entries: r.LastSeq - r.FirstSeq + 1, Root: r.Root}
}

// openDigestList returns this member's list of a segment, which may take a scan of the segment. The
// caller must close the file when it has finished with the body.
func (t *Daemon) openDigestList(ctx context.Context, r manifest.Recorded) (objstore.Body, io.Closer, error) {
	file, err := t.host.Ledger().OpenDigestList(ctx, descriptorOfRecorded(r))
	if err != nil {
		return objstore.Body{}, nil, err
	}
	size, err := file.Size()
	if err != nil {
		return objstore.Body{}, nil, errors.Join(err, file.Close())
	}
	body, err := objstore.NewBody(file, size)
	if err != nil {
		return objstore.Body{}, nil, errors.Join(err, file.Close())
	}
	return body, file, nil
}

func (t *Daemon) uploadDigestList(ctx context.Context, r manifest.Recorded) error {
	body, file, err := t.openDigestList(ctx, r)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := t.checkMounted(ctx); err != nil {
		return err
	}
	_, err = t.opts.Store.Put(ctx, objstore.DigestListName(r.FirstSeq, r.LastSeq, r.Root), body, objstore.PutOptions{})
	if errors.Is(err, objstore.ErrExists) {
		return nil
	}
	return err
}

func (t *Daemon) nextDigestLists(now time.Time) *task {
	node := sweeperFacts{isStoreUsable: t.access.usable, isLeader: t.IsLeader(), knowsPublication: t.archive.known}
	// A list is missed only once its segment's object is recorded.
	isEarly := t.digests.isListMissing && t.digests.failures == 0 && len(t.uploads) == 0
	isDue := t.running[jobDigests] == 0 && (isEarly || !now.Before(t.digests.until))
	if !canSweep(node) || !isDue {
		return nil
	}
	hasList := func(r manifest.Recorded) bool { return r.Object.Exists() && t.needsDigestList(r) }
	if !slices.ContainsFunc(t.host.Ledger().Recorded(), hasList) {
		t.jobs.Forget(digestListsJob)
		return nil
	}
	t.digests.isListMissing = false
	store := &checkedStore{Store: t.opts.Store, t: t, manifest: t.archive.published.manifest}
	return &task{jobDigests, func(ctx context.Context) { t.finishDigestLists(ctx, t.reconcileDigestLists(ctx, store)) }}
}

func (t *Daemon) finishDigestLists(ctx context.Context, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.host.Now()
	if err == nil || ctx.Err() != nil {
		t.jobs.Forget(digestListsJob)
		t.digests.backoff = backoff{until: now.Add(t.opts.DeleteAfter / sweepsPerDeleteAfter)}
		return
	}
	// A retry may repeat the scan of an evicted segment, so the backoff grows longer than usual.
	t.digests.failures++
	d := objstore.Backoff{Base: time.Second, Max: time.Hour}.Delay(t.digests.failures, 0, t.rand.Float64())
	t.digests.until = now.Add(d)
	isRoutine := errors.Is(err, errOtherPublication) || errors.Is(err, ledger.ErrNoSegment)
	if !isRoutine {
		t.jobs.Record(digestListsJob, now, err)
		t.metrics.errors[jobDigests].Inc()
		t.host.Logger.Warn("cannot update the digest lists in the object store; will retry", "error", err, "retry_in", d)
	}
}

// reconcileDigestLists uploads the lists that the store lacks, as after an upgrade, and deletes those of
// compacted segments.
func (t *Daemon) reconcileDigestLists(ctx context.Context, store objstore.Store) error {
	var listed []objstore.Object
	isStored := make(map[string]bool)
	uploaded := t.host.Ledger().Objects() // before the listing, which then has the lists of their uploads
	for page, err := range objstore.Pages(ctx, store, objstore.DigestListPrefix, "") {
		if err != nil {
			return err
		}
		listed = append(listed, page.Objects...)
	}
	for _, o := range listed {
		isStored[o.Key] = true
	}
	var failures []error
	if err := t.deleteDigestLists(ctx, listed); err != nil {
		failures = append(failures, err)
	}
	for _, r := range uploaded {
		if !t.IsLeader() || len(failures) >= objstore.StoreFails {
			break
		}
		if !t.needsDigestList(r) || isStored[objstore.DigestListName(r.FirstSeq, r.LastSeq, r.Root)] {
			continue
		}
		if err := t.uploadDigestList(ctx, r); err != nil {
			failures = append(failures, err)
		}
	}
	return errors.Join(failures...)
}

// deleteDigestLists deletes those of the listed objects that are lists of no recorded segment.
func (t *Daemon) deleteDigestLists(ctx context.Context, listed []objstore.Object) error {
	isNeeded := make(map[string]bool)
	for _, r := range t.host.Ledger().Recorded() {
		isNeeded[objstore.DigestListName(r.FirstSeq, r.LastSeq, r.Root)] = true
	}
	for _, o := range listed {
		isGarbage := objstore.IsDigestListName(o.Key) && !isNeeded[o.Key] && !t.isFormerOwners(o)
		if !isGarbage || !t.IsLeader() {
			continue
		}
		if err := t.opts.Store.Delete(ctx, o.Key); err != nil && !errors.Is(err, objstore.ErrLocked) {
			return err
		}
	}
	return nil
}
