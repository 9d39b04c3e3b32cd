package backup

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

const (
	// maxIdleSnapshots is how many snapshots in a row may fail without one segment copied, and maxSnapshots how many may fail at all.
	maxIdleSnapshots = 3
	maxSnapshots     = 100
)

// ErrEmpty says that the ledger has no entries. An archive cannot be of none.
var ErrEmpty = errors.New("the ledger has no entries yet, so there is nothing to back up")

// Options are the settings of Take.
type Options struct {
	// Snapshot asks a node for what Snapshot.Send writes. Required.
	Snapshot func(ctx context.Context, entries uint64, have []string) (io.ReadCloser, error)
	// Scratch makes a temporary file: one for the new leaf hashes, and one for each segment in turn. Required.
	Scratch func() (archive.Scratch, error)
	// Recheck reads the segments of earlier backups again, and replaces damaged ones. Default: the store's description of each is
	// compared with the manifest.
	Recheck bool
	// Progress is told how many of the ledger's bytes are in the backup. Default: nobody is.
	Progress func(done, total int64)
	// Retrying is told why another snapshot is asked for. Default: nobody is.
	Retrying func(error)
}

// Result is what Take has done.
type Result struct {
	*archive.Published       // as it was read back
	Copied             int   // segments that came from the ledger
	Bytes              int64 // of these
}

// taker is one call of Take.
type taker struct {
	Options
	store objstore.Store
	retry objstore.Retry
	// before is what the store has published; nil for nothing.
	before *archive.Published
	// objects are the segments in the store, by name. The zero Object stands for one that is yet to be verified.
	objects map[string]manifest.Object
	result  Result
}

// Take brings the backup in a store up to date: it has every write that was acknowledged before the call. After an error another call
// goes on with the segments that are there. Errors: ErrEmpty, those of archive.Read and archive.Publish, and the node's.
func Take(ctx context.Context, store objstore.Store, opts Options) (*Result, error) {
	t := &taker{Options: opts, store: store, objects: make(map[string]manifest.Object)}
	if err := t.retry.Do(ctx, t.survey); err != nil {
		return nil, err
	}
	for n, idle := 1, 0; ; n++ {
		copied := t.result.Copied
		err := t.takeSnapshot(ctx)
		if err == nil {
			return &t.result, nil
		}
		if idle++; t.result.Copied > copied {
			idle = 0
		}
		if ctx.Err() != nil || !errors.As(err, new(retryError)) || idle == maxIdleSnapshots || n == maxSnapshots {
			return nil, cmp.Or(ctx.Err(), err)
		}
		if t.Retrying != nil {
			t.Retrying(err)
		}
	}
}

// known is how many entries the store has published.
func (t *taker) known() uint64 {
	if t.before == nil {
		return 0
	}
	return t.before.State.TreeSize
}

// takeSnapshot copies and publishes one snapshot.
func (t *taker) takeSnapshot(ctx context.Context) error {
	leaves, err := t.Scratch()
	if err != nil {
		return err
	}
	defer leaves.Close()
	body, err := t.Snapshot(ctx, t.known(), slices.Collect(maps.Keys(t.objects)))
	if err != nil {
		return err
	}
	defer body.Close()
	in := receiver{tar.NewReader(body)}
	p, err := t.accept(in, leaves)
	if err != nil {
		return err
	}
	if err := t.retry.Do(ctx, func(ctx context.Context) error { return archive.Claim(ctx, t.store, p.Identity) }); err != nil {
		return err
	}
	if err := t.copySegments(ctx, in, p.State.Segments); err != nil {
		return err
	}
	if err := t.verifyFound(ctx, p.State.Segments); err != nil {
		return err
	}
	place(p.State, t.objects)
	if err = archive.Publish(ctx, t.store, p); errors.Is(err, archive.ErrBehind) { // such as a member that has yet to merge
		return retryError{err}
	} else if err != nil {
		return err
	}
	return t.retry.Do(ctx, func(ctx context.Context) (err error) {
		t.result.Published, err = archive.Read(ctx, t.store)
		return err
	})
}

// accept reads a snapshot up to its segments, and refuses one that does not extend the backup.
func (t *taker) accept(in receiver, leaves file) (p archive.Publication, err error) {
	p, err = in.publication()
	switch {
	case err != nil:
		return p, err
	case p.State.TreeSize == 0:
		return p, ErrEmpty
	case t.before != nil && t.before.Identity.LedgerID != p.Identity.LedgerID:
		return p, &archive.ForeignError{Store: t.store.Name(), Has: t.before.Identity, Want: p.Identity}
	case p.State.TreeSize < t.known():
		return p, retryf("%w: %s has %d entries, and the node has sealed %d", archive.ErrBehind, t.store.Name(), t.known(), p.State.TreeSize)
	}
	hashes, err := in.tree(leaves, t.known(), p.State.TreeSize)
	if err == nil {
		p.Tree, err = hashes, hashes.check(p.Checkpoint)
	}
	if err != nil || t.before == nil {
		return p, err
	}
	root, err := hashes.RootAt(t.known())
	if was := t.before.Checkpoint; err == nil && root != was.Root {
		err = &archive.ConflictError{Store: t.store.Name(), Object: objstore.LatestName, Size: was.Size, Published: was.Root, Own: root}
	}
	return p, err
}

// place has a state name these objects and no others: a segment with one is cold, any other local. Merges that were pending are left
// out, as in every archive, and are decided again.
func place(s *manifest.State, objects map[string]manifest.Object) {
	named := make(map[string]manifest.Object, len(s.Segments))
	for i := range s.Segments {
		g := &s.Segments[i]
		if g.Tier, g.Object = manifest.Local, objects[objectName(g)]; g.Object.Exists() {
			g.Tier, g.Bytes, named[g.Object.Name] = manifest.Cold, g.Object.Bytes, g.Object
		}
	}
	for i := range s.Recorded {
		r := &s.Recorded[i]
		r.Object = named[objstore.SegmentName(r.FirstSeq, r.LastSeq, r.Root)]
	}
	s.Merges = nil
}
