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
	// maxIdleSnapshots limits consecutive failed snapshots that copy no segment. maxSnapshots
	// limits the total number of attempts.
	maxIdleSnapshots = 3
	maxSnapshots     = 100
)

// ErrEmpty indicates that the ledger has no entries. An archive cannot be empty.
var ErrEmpty = errors.New("the ledger has no entries yet, so there is nothing to back up")

// Options configures Take.
type Options struct {
	// Snapshot requests the output of Snapshot.Send from a node. It is required.
	Snapshot func(ctx context.Context, entries uint64, have []string) (io.ReadCloser, error)
	// Scratch creates a temporary file, for the new leaf hashes and for each segment in turn. It is
	// required.
	Scratch func() (archive.Scratch, error)
	// Recheck re-reads the segments of earlier backups and replaces corrupt ones. By default, only
	// their metadata is compared with the manifest.
	Recheck bool
	// Progress, if set, receives the number of the ledger's bytes that are in the backup.
	Progress func(done, total int64)
	// Retrying, if set, receives the error that caused another snapshot to be requested.
	Retrying func(error)
}

// Result describes a completed backup.
type Result struct {
	*archive.Published       // as read back from the store
	Copied             int   // segments copied from the ledger
	Bytes              int64 // their total size
}

// backupRun is the state of one call to Take.
type backupRun struct {
	Options
	store objstore.Store
	retry objstore.Retry
	// before is the store's previous publication, or nil.
	before *archive.Published
	// objects holds the segments in the store, by name. A zero Object has not been verified yet.
	objects map[string]manifest.Object
	result  Result
}

// Take updates the backup in store to include every write acknowledged before the call. After an
// error, another call reuses the segments already copied. It returns ErrEmpty or an error from
// archive.Read, archive.Publish or the node.
func Take(ctx context.Context, store objstore.Store, opts Options) (*Result, error) {
	t := &backupRun{Options: opts, store: store, objects: make(map[string]manifest.Object)}
	if err := t.retry.Do(ctx, t.scanStore); err != nil {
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

// publishedSize returns the number of entries in the store's previous publication.
func (t *backupRun) publishedSize() uint64 {
	if t.before == nil {
		return 0
	}
	return t.before.State.TreeSize
}

// takeSnapshot copies and publishes one snapshot.
func (t *backupRun) takeSnapshot(ctx context.Context) error {
	leaves, err := t.Scratch()
	if err != nil {
		return err
	}
	defer leaves.Close()
	body, err := t.Snapshot(ctx, t.publishedSize(), slices.Collect(maps.Keys(t.objects)))
	if err != nil {
		return err
	}
	defer body.Close()
	in := receiver{tar.NewReader(body)}
	p, err := t.acceptSnapshot(in, leaves)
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
	assignObjects(p.State, t.objects)
	// for example, a member that has not compacted yet
	if err = archive.Publish(ctx, t.store, p); errors.Is(err, archive.ErrBehind) {
		return retryError{err}
	} else if err != nil {
		return err
	}
	return t.retry.Do(ctx, func(ctx context.Context) (err error) {
		t.result.Published, err = archive.Read(ctx, t.store)
		return err
	})
}

// acceptSnapshot reads the files that precede the segments, and rejects a snapshot that does not
// extend the backup.
func (t *backupRun) acceptSnapshot(in receiver, leaves spoolFile) (p archive.Publication, err error) {
	p, err = in.readPublication()
	switch {
	case err != nil:
		return p, err
	case p.State.TreeSize == 0:
		return p, ErrEmpty
	case t.before != nil && t.before.Identity.LedgerID != p.Identity.LedgerID:
		return p, &archive.ForeignError{Store: t.store.Name(), Has: t.before.Identity, Want: p.Identity}
	case p.State.TreeSize < t.publishedSize():
		return p, retryf("%w: %s has %d entries, but the node has sealed %d", archive.ErrBehind, t.store.Name(), t.publishedSize(), p.State.TreeSize)
	}
	hashes, err := in.readTree(leaves, t.publishedSize(), p.State.TreeSize)
	if err == nil {
		p.Tree, err = hashes, hashes.verifyCheckpoint(p.Checkpoint)
	}
	if err != nil || t.before == nil {
		return p, err
	}
	root, err := hashes.RootAt(t.publishedSize())
	if was := t.before.Checkpoint; err == nil && root != was.Root {
		err = &archive.ConflictError{Store: t.store.Name(), Object: objstore.LatestName, Size: was.Size, Published: was.Root, Own: root}
	}
	return p, err
}

// assignObjects makes s refer to exactly the given objects. Segments with an object become cold,
// and all other segments become local. As in every archive, pending compactions are dropped and
// will be planned again.
func assignObjects(s *manifest.State, objects map[string]manifest.Object) {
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
