package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// CopyOptions are the settings of Copy.
type CopyOptions struct {
	Retry    objstore.Retry // of each object. Zero: 3 tries
	Parallel int            // objects at a time. Default 8
	// SegmentsOnly leaves out what is published, for a cluster that publishes anew in the copy: the archive may be another's now.
	SegmentsOnly bool
	// Scratch makes a place for the bytes of one object, which are checked before any of them is put.
	Scratch func() (Scratch, error)
	// Progress is told of the bytes that were copied or found there, and of all. It is called from one goroutine at a time. nil:
	// nobody is.
	Progress func(done, total int64)
}

// copier is one call of Copy.
type copier struct {
	CopyOptions
	from, to objstore.Store

	mu   sync.Mutex                 // guards everything below
	need map[string]manifest.Object // the segments' objects that latest names and that are not copied yet, by name
	sum  Copied
	done int64 // bytes
}

// Scratch is a temporary file. Close removes it.
type Scratch interface {
	io.Writer
	io.ReaderAt
	io.Closer
}

// Copied is the result of a copy.
type Copied struct {
	Published Latest // what the target's latest names now; Version 0 for nothing
	Objects   int    // that this call has put
	Bytes     int64  // of these
	Present   int    // objects that were in the target already
	Foreign   int    // objects that are not the archive's, and were left out
	// Failed are the objects that could not be copied. While there are any, nothing new is published in the target.
	Failed []CopyError
}

// CopyError is why an object could not be copied.
type CopyError struct {
	Object string
	Err    error
}

// maxCopyErrors is how many objects fail before the copy ends: then the store fails, and not each object.
const maxCopyErrors = 100

// Copy copies an archive into another store, the target. Files cannot be copied instead, because stores of different kinds keep
// objects in different forms. All that the archive's latest names is copied before the target's latest names it. Objects that the
// target has are left out, so another call finishes a copy that was cut short.
//
// An error says that nothing more can be copied: a store fails, from holds no archive, or the target holds another ledger's, or a
// newer one.
func Copy(ctx context.Context, from, to objstore.Store, opts CopyOptions) (*Copied, error) {
	c := &copier{CopyOptions: opts, from: from, to: to}
	id, err := ReadIdentity(ctx, c.from)
	if errors.Is(err, objstore.ErrNotFound) {
		return nil, fmt.Errorf("%s holds no ledger's archive: %w", c.from.Name(), err)
	}
	if err != nil {
		return nil, err
	}
	var latest Latest
	if !c.SegmentsOnly {
		if latest, err = c.readNeeded(ctx); err != nil {
			return nil, err
		}
	}
	if err := Claim(ctx, c.to, id); err != nil {
		return nil, err
	}
	now, etag, err := c.readTarget(ctx, &latest)
	if err != nil {
		return nil, err
	}
	if err := c.copyObjects(ctx); err != nil {
		return nil, err
	}
	if len(c.sum.Failed) > 0 || latest.Version == 0 {
		return &c.sum, nil
	}
	for name := range c.need {
		return nil, damaged(c.from, name, "it is recorded, and not there; have a node repair it: scribe scrub")
	}
	c.sum.Published = latest
	return &c.sum, c.publish(ctx, latest, now, etag)
}

// readNeeded reads the archive's latest, and fills in need.
func (c *copier) readNeeded(ctx context.Context) (Latest, error) {
	c.need = make(map[string]manifest.Object)
	latest, err := ReadLatest(ctx, c.from)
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
	for i := range state.Segments {
		o := state.Segments[i].Object
		c.need[o.Name] = o
	}
	return latest, nil
}

// readTarget returns the target's latest and its ETag. A latest that is newer than the archive's is an error, since a cluster
// then publishes in the target.
func (c *copier) readTarget(ctx context.Context, latest *Latest) (now Latest, etag string, err error) {
	now, etag, err = readLatest(ctx, c.to)
	if errors.Is(err, ErrNothingPublished) {
		return Latest{}, "", nil
	}
	if err == nil && now != *latest && now.Version >= latest.Version {
		err = fmt.Errorf("%w: %s is at version %d of what was published, and %s at %d; is it the other way round?", ErrBehind,
			c.to.Name(), now.Version, c.from.Name(), latest.Version)
	}
	return now, etag, err
}

// copyObjects copies all objects that never change.
func (c *copier) copyObjects(ctx context.Context) error {
	var all []objstore.Object
	var total int64
	for after := ""; ; {
		page, err := c.from.List(ctx, "", after, 0)
		if err != nil {
			return failed(c.from, "list it", err)
		}
		for _, o := range page.Objects {
			if c.SegmentsOnly && !strings.HasPrefix(o.Key, objstore.SegmentPrefix) {
				continue
			}
			if madeOnce(o.Key) {
				all, total = append(all, o), total+o.Size
			} else if !isPointer(o.Key) && !strings.HasPrefix(o.Key, objstore.ScratchPrefix) {
				c.sum.Foreign++
			}
		}
		if after = page.Next; after == "" {
			break
		}
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(cmp.Or(c.Parallel, 8))
	for _, o := range all {
		if ctx.Err() != nil {
			break
		}
		group.Go(func() error {
			made, err := c.copyObject(ctx, o.Key)
			return c.count(ctx, o, made, err, total)
		})
	}
	return group.Wait()
}

// count records what became of one object. An error ends the copy.
func (c *copier) count(ctx context.Context, o objstore.Object, made bool, err error, total int64) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case errors.Is(err, errSwept):
	case err != nil:
		c.sum.Failed = append(c.sum.Failed, CopyError{o.Key, err})
		if len(c.sum.Failed) == maxCopyErrors {
			return fmt.Errorf("%d objects could not be copied, the last one: %w", maxCopyErrors, err)
		}
	case made:
		c.sum.Objects++
		c.sum.Bytes += o.Size
	default:
		c.sum.Present++
	}
	delete(c.need, o.Key)
	if c.done += o.Size; c.Progress != nil {
		c.Progress(c.done, total)
	}
	return nil
}

// publish has the target's pointers name what the archive's named when the copy began. now is the target's latest, and etag its
// ETag.
func (c *copier) publish(ctx context.Context, latest, now Latest, etag string) error {
	p, err := ReadVersion(ctx, c.to, latest)
	if err != nil {
		return err
	}
	w := &publisher{store: c.to, p: Publication{Identity: p.Identity, State: p.State, Checkpoint: p.Note, Retry: c.Retry}, root: latest.Root}
	if now != latest {
		b, err := latest.encode()
		if err != nil {
			return err
		}
		if err := w.move(ctx, objstore.LatestName, b, etag); err != nil {
			return err
		}
	}
	return w.moveCheckpoint(ctx)
}

func isPointer(name string) bool {
	return name == objstore.LedgerName || name == objstore.LatestName || name == objstore.CheckpointName || name == objstore.TimeName
}

// madeOnce says whether a name is that of an object of an archive which never changes.
func madeOnce(name string) bool {
	_, err1 := objstore.ParseSegmentName(name)
	_, err2 := objstore.ParseTileName(name)
	_, err3 := objstore.ParseManifestName(name)
	_, err4 := objstore.ParseCheckpointName(name)
	return err1 == nil || err2 == nil || err3 == nil || err4 == nil
}
