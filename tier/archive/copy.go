package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// CopyOptions configures Copy.
type CopyOptions struct {
	Retry    objstore.Retry // per object; the zero value makes 3 attempts
	Parallel int            // concurrent objects; default 8
	// SegmentsOnly omits the published state. Use it if a cluster will publish its own state to the
	// copy, since the source may now belong to another cluster. The target may already have a newer state.
	SegmentsOnly bool
	// Scratch creates temporary storage for one object, which is verified before it is uploaded.
	Scratch func() (Scratch, error)
	// Progress, if set, receives the bytes copied or already present, and the total. Calls are
	// serialized.
	Progress func(done, total int64)
}

// copier holds the state of one Copy call.
type copier struct {
	CopyOptions
	from, to objstore.Store
	lists    map[string]tlog.Descriptor // the segments that latest references, by their digest lists' names
	window   Window                     // of latest
	source   Latest                     // the publication being copied; zero if there is none
	// isLatestLost indicates that the source has published, but no longer has its "latest" object.
	isLatestLost bool

	mu   sync.Mutex                 // guards the fields below
	need map[string]manifest.Object // segment objects referenced by latest and not yet copied
	// uncopied has the sweepable objects that latest references, and that are neither copied nor failed.
	uncopied map[string]bool
	stored   map[string]bool // the objects that this attempt has copied or found in the target
	result   Copied
	done     int64 // bytes
}

// Scratch is a temporary file. Close removes it.
type Scratch interface {
	io.Writer
	io.ReaderAt
	io.Closer
}

// Copied is the result of Copy.
type Copied struct {
	Published Latest // the target's latest; Version is 0 if there is none
	Objects   int    // objects uploaded by this call
	Bytes     int64  // their total size
	Present   int    // objects already in the target
	Foreign   int    // objects skipped because they are not part of the archive
	// Failed lists the objects that could not be copied. If there are any, nothing new is published
	// in the target.
	Failed []CopyError
	// Omitted lists the digest lists that were not copied because they are corrupt in either store.
	// The archive is complete without them, so they do not prevent the publication.
	Omitted []CopyError
}

// CopyError describes an object that could not be copied.
type CopyError struct {
	Object string
	Err    error
}

// maxCopyErrors is the number of failed objects after which the store itself is assumed to be
// failing and the copy stops.
const maxCopyErrors = 100

// Copy copies an archive to another store. A plain file copy does not work, because each kind of
// store has its own object format. The target's pointer "latest" is updated only after everything
// it references has been copied. Objects already in the target are skipped, so calling Copy again
// resumes an interrupted copy. If the source sweeps an object of the publication being copied, Copy
// continues with the newer publication. After a take-over of the source, it returns ErrReplaced.
//
// An error means that the copy cannot continue: a store is failing, the source has no archive or has
// lost its manifest or a segment, or the target has a newer archive or another ledger's. If the source
// has lost "latest", that is an error if the target has a publication, and a failed object otherwise.
func Copy(ctx context.Context, from, to objstore.Store, opts CopyOptions) (result *Copied, err error) {
	var earlier Copied // the uploads for the publications that were swept
	err = Follow(ctx, from, func() error {
		c := &copier{CopyOptions: opts, from: from, to: to, uncopied: make(map[string]bool), stored: make(map[string]bool)}
		c.result.Objects = earlier.Objects
		c.result.Bytes = earlier.Bytes

		var err error
		result, err = c.copyPublication(ctx)
		err = ExplainReplaced(ctx, from, c.source, err)
		c.result.Present = max(0, c.result.Present-earlier.Objects)
		earlier = c.result
		return err
	})
	if errors.Is(err, ErrReplaced) {
		return result, replacedSourceError{}
	}
	return result, err
}

// copyPublication is Copy for the source's newest publication.
func (c *copier) copyPublication(ctx context.Context) (*Copied, error) {
	// A store repeats a failed request, but not a response that breaks off, as a large manifest can.
	var id Identity
	var latest Latest
	err := c.Retry.Do(ctx, func(ctx context.Context) (err error) {
		id, err = c.readIdentity(ctx)
		if err != nil || c.SegmentsOnly {
			return err
		}
		latest, err = c.readNeeded(ctx)
		return err
	})
	c.source = latest
	if err != nil {
		return nil, err
	}
	// During a take-over, the source has objects of two histories, and the target would keep both.
	if err := CheckReplaced(ctx, c.from, Latest{}); err != nil {
		return nil, err
	}
	if err := Claim(ctx, c.to, id); err != nil {
		return nil, err
	}
	now, etag, err := c.readTarget(ctx, &latest)
	if err != nil {
		return nil, err
	}
	if c.SegmentsOnly {
		c.result.Published = now
	}
	if c.isLatestLost {
		// The other objects are still worth saving.
		if err := c.recordFailure(objstore.LatestName, c.lostError(objstore.LatestName)); err != nil {
			return nil, err
		}
	}
	if err := c.copyObjects(ctx, latest); err != nil {
		return nil, err
	}
	if err := CheckReplaced(ctx, c.from, latest); err != nil {
		return nil, err
	}
	for name := range c.uncopied {
		// The target would lack this object, and may lack the one that has replaced it in the source.
		if err := CheckSwept(ctx, c.from, name); err != nil {
			return nil, err
		}
	}
	if len(c.result.Failed) == 0 && latest.Version > 0 {
		if err := c.checkComplete(ctx, latest); err != nil {
			return nil, err
		}
	}
	if len(c.result.Failed) > 0 || latest.Version == 0 {
		return &c.result, nil
	}
	c.result.Published = latest
	return &c.result, c.publishPointers(ctx, latest, now, etag)
}

// checkComplete looks for the objects that latest needs and the source has not delivered. A lost
// segment is an error. Any other object is recorded as failed, unless the target has it.
func (c *copier) checkComplete(ctx context.Context, latest Latest) error {
	for name := range c.need {
		return c.lostError(name)
	}

	for name := range c.neededBesideSegments(latest) {
		if c.stored[name] {
			continue
		}

		// An earlier copy may have saved the object.
		err := c.Retry.Do(ctx, func(ctx context.Context) error {
			_, err := c.to.Head(ctx, name)
			return err
		})
		if errors.Is(err, objstore.ErrNotFound) {
			err = c.recordFailure(name, c.lostError(name))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// neededBesideSegments yields the names of the checkpoint, the window parts and the tiles of latest.
func (c *copier) neededBesideSegments(latest Latest) iter.Seq[string] {
	return func(yield func(string) bool) {
		if !yield(objstore.CheckpointNameAt(latest.TreeSize)) {
			return
		}
		for _, part := range c.window.Parts {
			if !yield(part.Name()) {
				return
			}
		}
		for tile := range newTiles(0, latest.TreeSize) {
			if !yield(objstore.TileName(tile)) {
				return
			}
		}
	}
}

// lostError returns the error for an object that the source must have, and does not.
func (c *copier) lostError(name string) error {
	if strings.HasPrefix(name, objstore.SegmentPrefix) {
		return corruptError(c.from, name, "the object is recorded but missing; have a node repair it: scribe scrub")
	}
	return corruptError(c.from, name, "the object is missing; %s", restoreObjectAdvice)
}

// recordFailure adds an object to the failed ones. An error stops the copy. While objects are being
// copied, the caller must hold mu.
func (c *copier) recordFailure(name string, err error) error {
	c.result.Failed = append(c.result.Failed, CopyError{name, err})
	if len(c.result.Failed) == maxCopyErrors {
		return fmt.Errorf("%d objects could not be copied; last error: %w", maxCopyErrors, err)
	}
	return nil
}

// readIdentity returns the source's identity, from its published state if ledger.json is missing.
func (c *copier) readIdentity(ctx context.Context) (Identity, error) {
	id, missing := ReadIdentity(ctx, c.from)
	if !errors.Is(missing, objstore.ErrNotFound) {
		return id, missing
	}
	p, err := Read(ctx, c.from)
	if errors.Is(err, ErrNothingPublished) {
		return id, fmt.Errorf("%s holds no ledger's archive: %w", c.from.Name(), missing)
	} else if err != nil {
		return id, err
	}
	return p.Identity, nil
}

// readNeeded reads the source's "latest" object and fills in c.need, c.lists, c.window and c.uncopied.
func (c *copier) readNeeded(ctx context.Context) (Latest, error) {
	c.need = make(map[string]manifest.Object)
	c.lists = make(map[string]tlog.Descriptor)
	latest, err := c.readSourceLatest(ctx)
	if errors.Is(err, ErrNothingPublished) {
		return Latest{}, nil
	}
	if err != nil {
		return latest, err
	}
	state, err := readState(ctx, c.from, &latest)
	if err != nil {
		return latest, err
	}
	c.window, err = ParseWindow(state.Idempotency)
	if err != nil {
		return latest, corruptError(c.from, latest.Manifest, "%v; %s", err, restoreObjectAdvice)
	}

	c.uncopied[latest.Manifest] = true
	for _, part := range c.window.Parts {
		c.uncopied[part.Name()] = true
	}
	for _, tile := range PartialTiles(state.TreeSize) {
		c.uncopied[objstore.TileName(tile)] = true
	}
	for i := range state.Segments {
		g := &state.Segments[i]
		c.uncopied[g.Object.Name] = true
		c.need[g.Object.Name] = g.Object
		list := objstore.DigestListName(g.FirstSeq, g.LastSeq, g.Root)
		c.lists[list] = tlog.Descriptor{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Root: g.Root}
	}
	return latest, nil
}

// readSourceLatest is ReadLatest for the source. It also sets c.isLatestLost.
func (c *copier) readSourceLatest(ctx context.Context) (Latest, error) {
	c.isLatestLost = false
	latest, missing := ReadLatest(ctx, c.from)
	if !errors.Is(missing, ErrNothingPublished) {
		return latest, missing
	}

	hasPublished, err := hasCompletedPublication(ctx, c.from)
	if err != nil {
		return Latest{}, err
	}
	if !hasPublished {
		return Latest{}, missing
	}

	// The first publication may have completed since the first read.
	latest, err = ReadLatest(ctx, c.from)
	c.isLatestLost = errors.Is(err, ErrNothingPublished)
	return latest, err
}

// hasCompletedPublication reports whether s has a manifest and the checkpoint pointer. A manifest
// alone, which fsck reports, does not prove that "latest" has existed: Publish writes the manifest
// before "latest", and only the checkpoint pointer after it.
func hasCompletedPublication(ctx context.Context, s objstore.Store) (bool, error) {
	_, err := s.Head(ctx, objstore.CheckpointName)
	if errors.Is(err, objstore.ErrNotFound) {
		return false, nil
	}
	if err != nil && !isCorruption(err) { // a corrupt pointer has been written, too
		return false, storeError(s, "look for "+objstore.CheckpointName, err)
	}

	hasManifest := false
	err = forEachObject(ctx, s, objstore.ManifestPrefix, "", func(name string) error {
		if _, err := objstore.ParseManifestName(name); err == nil {
			hasManifest = true
		}
		return nil
	})
	return hasManifest, err
}

// readTarget returns the target's "latest" object and its ETag. It returns an error if that object
// is newer than the source's, which means that a cluster is publishing to the target.
func (c *copier) readTarget(ctx context.Context, latest *Latest) (now Latest, etag string, err error) {
	now, etag, err = readLatest(ctx, c.to)
	if errors.Is(err, ErrNothingPublished) {
		return Latest{}, "", nil
	}
	if c.SegmentsOnly { // no pointer is written, and the segments may fill gaps in the target's state
		return now, etag, err
	}
	if err != nil {
		return now, etag, err
	}
	if c.isLatestLost {
		// Without the source's version, it is unknown whether the target is newer.
		return now, etag, c.lostError(objstore.LatestName)
	}
	if !canReplace(latest, &now) {
		return now, etag, fmt.Errorf("%w: %s is at published version %d with %d entries, and %s at %d with %d; "+
			"check that source and target are not swapped",
			ErrBehind, c.to.Name(), now.Version, now.TreeSize, c.from.Name(), latest.Version, latest.TreeSize)
	}
	return now, etag, nil
}

// canReplace reports whether the source's pointer is at least as new as the target's.
func canReplace(source, target *Latest) bool {
	// The repair of a corrupt pointer can restart its versions, but a cluster's tree never shrinks.
	if source.Owner.Cluster == target.Owner.Cluster {
		if source.ManifestSHA256 == target.ManifestSHA256 {
			return true
		}
		if source.TreeSize != target.TreeSize {
			return source.TreeSize > target.TreeSize
		}
	}
	return source.Version > target.Version
}

// copyObjects copies all immutable objects, apart from the records of publications after latest.
func (c *copier) copyObjects(ctx context.Context, latest Latest) error {
	var all []objstore.Object
	for page, err := range objstore.Pages(ctx, c.from, "", "") {
		if err != nil {
			return storeError(c.from, "list objects", err)
		}
		for _, o := range page.Objects {
			if c.SegmentsOnly && !strings.HasPrefix(o.Key, objstore.SegmentPrefix) {
				continue
			}
			if isImmutable(o.Key) {
				all = append(all, o)
			} else if !isPointer(o.Key) && !strings.HasPrefix(o.Key, objstore.ScratchPrefix) {
				c.result.Foreign++
			}
		}
	}
	all, err := c.omitLaterPublications(ctx, all, latest)
	if err != nil {
		return err
	}
	var total int64
	for _, o := range all {
		total += o.Size
	}

	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(cmp.Or(c.Parallel, 8))
	for _, o := range all {
		if ctx.Err() != nil {
			break
		}
		group.Go(func() error {
			made, err := c.copyObject(ctx, o.Key)
			if errors.Is(err, objstore.ErrNotFound) {
				if err := CheckSwept(ctx, c.from, o.Key); err != nil {
					return err
				}
			}
			return c.recordOutcome(ctx, o, made, err, total)
		})
	}
	return group.Wait()
}

// omitLaterPublications removes the manifests and checkpoints that the source has published since latest, or
// is publishing. In the target, they would show that its pointer is out of date. The others beyond the
// source's own pointer stay, because they may be the only record of its newest entries.
func (c *copier) omitLaterPublications(ctx context.Context, all []objstore.Object, latest Latest) ([]objstore.Object, error) {
	if latest.Version == 0 {
		return all, nil
	}

	isDue := make(map[string]bool) // has every object beyond latest
	for _, o := range all {
		if publishedSizeOf(o.Key) <= latest.TreeSize {
			continue
		}
		var err error
		isDue[o.Key], err = IsPointerDue(ctx, c.from, objstore.LatestName, o.Key)
		if err != nil {
			return nil, err
		}
	}
	if len(isDue) == 0 {
		return all, nil
	}

	var now Latest
	err := c.Retry.Do(ctx, func(ctx context.Context) (err error) {
		now, err = ReadLatest(ctx, c.from)
		return err
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(o objstore.Object) bool {
		size := publishedSizeOf(o.Key)
		return isDue[o.Key] || (latest.TreeSize < size && size <= now.TreeSize)
	}), nil
}

// publishedSizeOf returns the tree size in the name of a manifest or a checkpoint, and 0 for any other name.
func publishedSizeOf(name string) uint64 {
	if parsed, err := objstore.ParseManifestName(name); err == nil {
		return parsed.TreeSize
	}
	if size, err := objstore.ParseCheckpointName(name); err == nil {
		return size
	}
	return 0
}

// recordOutcome records the result for one object. An error stops the copy.
func (c *copier) recordOutcome(ctx context.Context, o objstore.Object, made bool, err error, total int64) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	isCorrupt := vfs.IsCorrupt(err) || errors.Is(err, objstore.ErrChanged)
	switch {
	case errors.Is(err, errDeleted) && c.SegmentsOnly:
		// No manifest says which segments are needed, and the listing may lack this one's replacement.
		c.uncopied[o.Key] = true
	case errors.Is(err, errDeleted):
		// If the publication needs the object, it stays in c.uncopied.
	case isCorrupt && objstore.IsDigestListName(o.Key):
		// A list is derived from its segment, and the leader that uses the store builds it again.
		c.result.Omitted = append(c.result.Omitted, CopyError{o.Key, err})
	case err != nil:
		delete(c.uncopied, o.Key) // No sweep explains this failure.
		if err := c.recordFailure(o.Key, err); err != nil {
			return err
		}
	case made:
		c.result.Objects++
		c.result.Bytes += o.Size
	default:
		c.result.Present++
	}
	if err == nil {
		delete(c.uncopied, o.Key)
		c.stored[o.Key] = true
	}
	delete(c.need, o.Key)
	c.done += o.Size
	if c.Progress != nil {
		c.Progress(c.done, total)
	}
	return nil
}

// publishPointers sets the target's pointers to the source's values at the start of the copy. The
// arguments now and etag describe the target's current "latest" object.
func (c *copier) publishPointers(ctx context.Context, latest, now Latest, etag string) error {
	var p *Published
	err := c.Retry.Do(ctx, func(ctx context.Context) (err error) {
		p, err = ReadVersion(ctx, c.to, latest)
		return err
	})
	if err != nil {
		return err
	}
	w := &publisher{store: c.to, p: Publication{Identity: p.Identity, State: p.State, Checkpoint: p.Note, Retry: c.Retry}, root: latest.Root}
	if now != latest {
		if err := c.moveLatest(ctx, w, latest, etag); err != nil {
			return err
		}
	}
	err = w.updateCheckpoint(ctx)
	if errors.Is(err, errPointerChanged) {
		// An attempt that timed out may have moved the pointer. Another call reads it again, and then succeeds.
		return w.updateCheckpoint(ctx)
	}
	return err
}

// moveLatest sets the target's "latest" object, which has the given ETag, to latest.
func (c *copier) moveLatest(ctx context.Context, w *publisher, latest Latest, etag string) error {
	b, err := latest.encode()
	if err != nil {
		return err
	}
	err = w.updatePointer(ctx, objstore.LatestName, b, etag)
	if !errors.Is(err, errPointerChanged) {
		return err
	}
	now, _, unread := readLatest(ctx, c.to)
	if unread == nil && now == latest {
		return nil // an attempt that timed out has moved the pointer
	}
	return err
}

// isPointer reports whether name is a mutable archive object.
func isPointer(name string) bool {
	return name == objstore.LedgerName || name == objstore.LatestName || name == objstore.CheckpointName || name == objstore.TimeName ||
		name == objstore.OwnerName || strings.HasPrefix(name, objstore.RecoveryPrefix)
}

// isImmutable reports whether name is an immutable archive object.
func isImmutable(name string) bool {
	_, err1 := objstore.ParseSegmentName(name)
	_, err2 := objstore.ParseTileName(name)
	_, err3 := objstore.ParseManifestName(name)
	_, err4 := objstore.ParseCheckpointName(name)
	return err1 == nil || err2 == nil || err3 == nil || err4 == nil || IsWindowName(name) || objstore.IsDigestListName(name)
}
