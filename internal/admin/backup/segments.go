package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// scanStore reads the store's latest publication and lists its segments.
func (t *backupRun) scanStore(ctx context.Context) (err error) {
	if _, err := readClaim(ctx, t.store, t.TakeOver); err != nil {
		return err
	}
	t.before, err = readPublished(ctx, t.store)
	if vfs.IsCorrupt(err) {
		err = t.noteBroken(ctx, err)
	}
	if err != nil && !errors.Is(err, archive.ErrNothingPublished) {
		return err
	}
	if t.before != nil && t.before.Owner.Cluster != "" {
		return otherUseError(t.store.Name(), ownership.Archive, t.before.Owner.Cluster)
	}
	t.hasUnfinishedRewind, err = archive.HasUnfinishedRewind(ctx, t.store)
	if err != nil {
		return err
	}
	t.objects, t.parts = make(map[string]manifest.Object), make(map[string]bool)
	objects, err := listAll(ctx, t.store, objstore.SegmentPrefix)
	if err != nil {
		return err
	}
	for _, o := range objects {
		if _, err := objstore.ParseSegmentName(o.Key); err == nil && replacementOf(t.before, o.Key) == "" {
			t.objects[o.Key] = manifest.Object{}
		}
	}
	if err := t.findWindowParts(ctx); err != nil {
		return err
	}
	if size := t.publishedSize(); size > 0 {
		t.lostTiles, err = archive.FindLostTiles(ctx, t.store, size)
		if err != nil {
			return err
		}
	}
	return t.trustPublished(ctx)
}

// noteBroken handles a latest publication that cannot be read because of cause. It returns nil if the
// backup will replace that publication.
func (t *backupRun) noteBroken(ctx context.Context, cause error) (err error) {
	if t.broken, err = archive.ReadLatest(ctx, t.store); err != nil || t.broken.Owner.Cluster != "" {
		return cause
	}
	if !t.Recheck {
		return fmt.Errorf("%w; a backup with --recheck replaces it", cause)
	}
	return nil
}

// deleteBroken deletes what remains of a broken publication, if p extends it.
func (t *backupRun) deleteBroken(ctx context.Context, p *archive.Publication) error {
	if t.broken.Version == 0 {
		return nil
	}
	if root, err := p.Tree.RootAt(t.broken.TreeSize); err != nil || root != t.broken.Root {
		return nil // Publish reports it
	}
	return t.retry.Do(ctx, func(ctx context.Context) error {
		return errors.Join(t.store.Delete(ctx, t.broken.Manifest), t.store.Delete(ctx, objstore.CheckpointNameAt(t.broken.TreeSize)))
	})
}

// readPublished reads the latest publication without its idempotency window.
func readPublished(ctx context.Context, store objstore.Store) (p *archive.Published, err error) {
	err = archive.Follow(ctx, store, func() error {
		latest, err := archive.ReadLatest(ctx, store)
		if err != nil {
			return err
		}
		p, err = archive.ReadWithoutWindow(ctx, store, latest)
		return err
	})
	return p, err
}

// trustPublished marks the previous backup's objects as verified if their size and hash in the
// store match the manifest.
func (t *backupRun) trustPublished(ctx context.Context) error {
	if t.before == nil || t.Recheck {
		return nil
	}
	for i := range t.before.State.Segments {
		want := t.before.State.Segments[i].Object
		is, err := t.store.Head(ctx, want.Name)
		if err != nil && !isLost(err) {
			return err
		}
		if err == nil && uint64(is.Size) == want.Bytes && bytes.Equal(is.SHA256, want.SHA256[:]) {
			t.objects[want.Name] = want
		}
	}
	return nil
}

// isLost reports whether err means that an object is missing or corrupt.
func isLost(err error) bool {
	return errors.Is(err, objstore.ErrNotFound) || errors.Is(err, objstore.ErrMismatch) || vfs.IsCorrupt(err)
}

// copySegments receives and uploads the segments that the store lacks. If the node cannot read some, it
// stores the others before it fails.
func (t *backupRun) copySegments(ctx context.Context, in receiver, segments []manifest.Segment) error {
	var unsent error
	var entries uint64
	err := eachSegment(segments, t.Progress, func(g *manifest.Segment) error {
		if _, ok := t.objects[objectName(g)]; ok {
			return nil
		}
		err := t.copySegment(ctx, in, g)
		if !errors.As(err, new(unsentError)) {
			return err
		}
		unsent, entries = cmp.Or(unsent, err), entries+g.LastSeq-g.FirstSeq+1
		return nil
	})
	if err != nil || unsent == nil {
		return errors.Join(unsent, err)
	}
	return fmt.Errorf("nothing new is published, because segments with %d entries are unreadable; the others are copied for the next run: %w",
		entries, unsent)
}

// eachSegment calls work for each segment in order and reports to progress, which may be nil.
func eachSegment(segments []manifest.Segment, progress func(done, total int64), work func(*manifest.Segment) error) error {
	var done, total int64
	for i := range segments {
		total += int64(segments[i].Bytes)
	}
	for i := range segments {
		if err := work(&segments[i]); err != nil {
			return err
		}
		done += int64(segments[i].Bytes)
		if progress != nil {
			progress(done, total)
		}
	}
	return nil
}

func (t *backupRun) copySegment(ctx context.Context, in receiver, g *manifest.Segment) error {
	name := objectName(g)
	if _, err := in.nextFile(name, 1, manifest.MaxObjectBytes); err != nil {
		return err
	}
	scratch, err := t.Scratch()
	if err != nil {
		return err
	}
	defer scratch.Close()
	f, err := spoolSegment(ctx, scratch, in, "the node's segment "+tlog.SegmentID(g.FirstSeq, g.LastSeq), g)
	if vfs.IsCorrupt(err) {
		return retryError{err}
	} else if err != nil {
		return err
	}
	checkOther := func(ctx context.Context, _ objstore.SealedObject, _ objstore.SegmentMetadata) error {
		return t.verifyObject(ctx, g)
	}
	o, _, err := objstore.NewUploader(t.store, objstore.UploaderOptions{CheckOther: checkOther}).Upload(ctx, f)
	if err != nil {
		return err
	}
	t.objects[name] = manifest.Object{Name: name, Bytes: uint64(o.Bytes), SHA256: o.SHA256, MetaOffset: uint64(o.MetaOffset)}
	t.result.Copied++
	t.result.Bytes += f.Size
	return nil
}

// verifyFound verifies the objects in the store that no publication lists, such as those of an
// interrupted backup. Corrupt ones are requested again with the next snapshot.
func (t *backupRun) verifyFound(ctx context.Context, segments []manifest.Segment) (lost error) {
	for i := range segments {
		g := &segments[i]
		if o := t.objects[objectName(g)]; o.Exists() {
			continue
		}
		err := t.retry.Do(ctx, func(ctx context.Context) error { return t.verifyObject(ctx, g) })
		if isLost(err) {
			delete(t.objects, objectName(g))
			lost = retryError{err}
		} else if err != nil {
			return err
		}
	}
	return lost
}

// verifyObject downloads and verifies a segment's object, and marks it as verified.
func (t *backupRun) verifyObject(ctx context.Context, g *manifest.Segment) error {
	scratch, err := t.Scratch()
	if err != nil {
		return err
	}
	defer scratch.Close()
	o, err := downloadSegment(ctx, scratch, t.store, objectName(g), g)
	if err != nil {
		return err
	}
	t.objects[o.Name] = o
	return nil
}

// downloadSegment copies a segment's object to a file, verifies it, and returns a description
// computed from its contents.
func downloadSegment(ctx context.Context, to spoolFile, store objstore.Store, name string, g *manifest.Segment) (manifest.Object, error) {
	r, err := store.Get(ctx, name, 0, objstore.Rest)
	if err != nil {
		return manifest.Object{}, err
	}
	defer r.Close()
	f, err := spoolSegment(ctx, to, r, store.Name()+"/"+name, g)
	if err != nil {
		return manifest.Object{}, err
	}
	return manifest.Object{Name: name, Bytes: uint64(f.Size), SHA256: *f.SHA256, MetaOffset: uint64(f.MetaOffset)}, nil
}

// replacementOf returns the published object into which the named segment was compacted, or "". p
// may be nil.
func replacementOf(p *archive.Published, name string) string {
	s, err := objstore.ParseSegmentName(name)
	if p == nil || err != nil {
		return ""
	}
	if g, ok := p.State.Segment(s.FirstSeq); ok && s.LastSeq <= g.LastSeq && g.Object.Name != name {
		return g.Object.Name
	}
	return ""
}

// prune deletes superseded segments, manifests and window parts, and abandoned uploads. It deletes only those
// that have been obsolete for at least age. It returns the number of bytes freed.
func prune(ctx context.Context, store objstore.Store, p *archive.Published, age time.Duration) (result pruneResult, _ error) {
	opts := objstore.SweepOptions{Published: p.State.TreeSize, Age: age,
		Keep:    func(name string) bool { return replacementOf(p, name) == "" },
		Instead: func(name string) string { return replacementOf(p, name) }}
	if hasObjectLock(ctx, store) { // a clock object could not be deleted
		latest, err := store.Head(ctx, objstore.LatestName)
		if err != nil {
			return result, err
		}
		opts.StoreTime = latest.Modified
	}
	for at := new(objstore.SweepCursor); ; {
		r, err := objstore.Sweep(ctx, store, opts, at)
		result = (pruneResult{result.bytes + r.Bytes, result.locked + r.Locked})
		if err != nil {
			return result, err
		}
		if r.Done {
			more, err := pruneWindows(ctx, store, p, age)
			result.bytes += more
			return result, err
		}
	}
}

type pruneResult struct {
	bytes  int64 // deleted
	locked int   // objects that retention has kept
}

// hasObjectLock reports whether store is known to have Object Lock. The query needs its own permission.
func hasObjectLock(ctx context.Context, store objstore.Store) bool {
	locking, ok := store.(objstore.Locking)
	if !ok {
		return false
	}
	isAvailable, _ := locking.LockAvailable(ctx)
	return isAvailable
}
