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

// digestLists uploads the digest lists, and reconciles those in the store with the recorded segments.
type digestLists struct {
	*env
	owner *ownerChecker

	backoff            // delays the next reconciliation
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

// needsList reports whether a segment is large enough for a list. It does not require mu.
func (j *digestLists) needsList(r manifest.Recorded) bool {
	return j.host.Ledger().NeedsDigestList(manifest.Range{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq})
}

// addList uploads the list of a segment whose object is not recorded yet, so that no member
// evicts the segment before its list exists.
func (j *digestLists) addList(ctx context.Context, g *manifest.Segment) {
	r := manifest.Recorded{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Root: g.Root}
	if !j.needsList(r) {
		return
	}
	if err := j.uploadList(ctx, r); err != nil {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.isListMissing = true // reconcile retries and reports
	}
}

func descriptorOfRecorded(r manifest.Recorded) tlog.Descriptor {
	return tlog.Descriptor{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq, Entries: r.LastSeq - r.FirstSeq + 1, Root: r.Root}
}

// openList returns this member's list of a segment, which may take a scan of the segment. The
// caller must close the file when it has finished with the body.
func (j *digestLists) openList(ctx context.Context, r manifest.Recorded) (objstore.Body, io.Closer, error) {
	file, err := j.host.Ledger().OpenDigestList(ctx, descriptorOfRecorded(r))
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

func (j *digestLists) uploadList(ctx context.Context, r manifest.Recorded) error {
	body, file, err := j.openList(ctx, r)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := j.checkMounted(ctx); err != nil {
		return err
	}
	_, err = j.opts.Store.Put(ctx, objstore.DigestListName(r.FirstSeq, r.LastSeq, r.Root), body, objstore.PutOptions{})
	if errors.Is(err, objstore.ErrExists) {
		return nil
	}
	return err
}

// reconcileNow ends the wait for the next reconciliation.
func (j *digestLists) reconcileNow() { j.until = time.Time{} }

// next returns a reconciliation if one is due.
func (j *digestLists) next(archive publicationInForce, areUploadsIdle bool, now time.Time) *task {
	node := sweeperFacts{isStoreUsable: j.access.usable, isLeader: j.isLeader(), knowsPublication: archive.isKnown}
	// A list is missed only once its segment's object is recorded.
	isEarly := j.isListMissing && j.failures == 0 && areUploadsIdle
	isDue := j.running[jobDigests] == 0 && (isEarly || !now.Before(j.until))
	if !canSweep(node) || !isDue {
		return nil
	}
	hasList := func(r manifest.Recorded) bool { return r.Object.Exists() && j.needsList(r) }
	if !slices.ContainsFunc(j.host.Ledger().Recorded(), hasList) {
		j.jobs.Forget(digestListsJob)
		return nil
	}
	j.isListMissing = false
	store := &checkedStore{Store: j.opts.Store, owner: j.owner, manifest: archive.manifest}
	return &task{jobDigests, func(ctx context.Context) { j.recordReconciliation(ctx, j.reconcile(ctx, store)) }}
}

func (j *digestLists) recordReconciliation(ctx context.Context, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	now := j.host.Now()
	if err == nil || ctx.Err() != nil {
		j.jobs.Forget(digestListsJob)
		j.backoff = backoff{until: now.Add(j.opts.DeleteAfter / sweepsPerDeleteAfter)}
		return
	}
	// A retry may repeat the scan of an evicted segment, so the backoff grows longer than usual.
	j.failures++
	d := objstore.Backoff{Base: time.Second, Max: time.Hour}.Delay(j.failures, 0, j.rand.Float64())
	j.until = now.Add(d)
	isRoutine := errors.Is(err, errOtherPublication) || errors.Is(err, ledger.ErrNoSegment)
	if !isRoutine {
		j.jobs.Record(digestListsJob, now, err)
		j.metrics.errors[jobDigests].Inc()
		j.host.Logger.Warn("cannot update the digest lists in the object store; will retry", "error", err, "retry_in", d)
	}
}

// reconcile uploads the lists that the store lacks, as after an upgrade, and deletes those of
// compacted segments.
func (j *digestLists) reconcile(ctx context.Context, store objstore.Store) error {
	var listed []objstore.Object
	isStored := make(map[string]bool)
	uploaded := j.host.Ledger().Objects() // before the listing, which then has the lists of their uploads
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
	if err := j.deleteObsolete(ctx, listed); err != nil {
		failures = append(failures, err)
	}
	for _, r := range uploaded {
		if !j.isLeader() || len(failures) >= objstore.StoreFails {
			break
		}
		if !j.needsList(r) || isStored[objstore.DigestListName(r.FirstSeq, r.LastSeq, r.Root)] {
			continue
		}
		if err := j.uploadList(ctx, r); err != nil {
			failures = append(failures, err)
		}
	}
	return errors.Join(failures...)
}

// deleteObsolete deletes those of the listed objects that are lists of no recorded segment.
func (j *digestLists) deleteObsolete(ctx context.Context, listed []objstore.Object) error {
	isNeeded := make(map[string]bool)
	for _, r := range j.host.Ledger().Recorded() {
		isNeeded[objstore.DigestListName(r.FirstSeq, r.LastSeq, r.Root)] = true
	}
	for _, o := range listed {
		isGarbage := objstore.IsDigestListName(o.Key) && !isNeeded[o.Key] && !j.isFormerOwners(o)
		if !isGarbage || !j.isLeader() {
			continue
		}
		if err := j.opts.Store.Delete(ctx, o.Key); err != nil && !errors.Is(err, objstore.ErrLocked) {
			return err
		}
	}
	return nil
}
