package audit

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Bucket is a Copy backed by the latest publication of a ledger's archive.
type Bucket struct {
	tileTree
	store     objstore.Store
	ranges    *objstore.Ranges
	published *archive.Published
	segments  []Segment
	objects   map[string]objstore.SealedObject
}

// OpenBucket reads the latest publication in store, which the caller still owns. It returns the
// errors of archive.Read; a *vfs.CorruptError means that the archive is corrupt.
func OpenBucket(ctx context.Context, store objstore.Store) (*Bucket, error) {
	b := &Bucket{store: store, objects: make(map[string]objstore.SealedObject)}
	err := objstore.Retry{}.Do(ctx, func(ctx context.Context) (err error) {
		b.published, err = archive.Read(ctx, store)
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, g := range b.published.State.Segments {
		b.segments = append(b.segments, Segment{First: g.FirstSeq, Last: g.LastSeq, Root: g.Root, File: g.Object.Name})
		b.objects[g.Object.Name] = objstore.SealedObject{Name: g.Object.Name, Bytes: int64(g.Object.Bytes), SHA256: g.Object.SHA256,
			MetaOffset: int64(g.Object.MetaOffset)}
	}
	live := archive.NewLiveStore(store)
	live.SetPublication(b.published)
	b.ranges = objstore.NewRanges(live, objstore.RangesOptions{})
	b.tileTree = tileTree{size: b.published.Checkpoint.Size, read: b.readTile}
	return b, nil
}

// Archive runs Copy on the latest publication in store. If the ledger sweeps a segment that the audit
// still needs, Archive continues with the newer publication. If that keeps happening, the error wraps
// objstore.ErrSwept, and the state keeps the progress.
func (a *Auditor) Archive(ctx context.Context, store objstore.Store) (r *Report, err error) {
	// Only a step that begins at entry 0 can clear known findings.
	mustStartOver := a.startsOver() && len(a.state.findings) > 0

	err = archive.Follow(ctx, store, func() error {
		b, err := OpenBucket(ctx, store)
		if err != nil {
			return err
		}

		overtaken := r
		if overtaken != nil && mustStartOver {
			a.state.restart()
		}
		r, err = a.Copy(ctx, b)
		if overtaken != nil {
			r.addAttempt(overtaken)
		}
		if errors.Is(r.Stopped, objstore.ErrSwept) && r.NewFindings() == 0 {
			err = r.Stopped // Known findings must not end the audit of new entries.
		}
		err = errors.Join(err, b.Close())

		// A take-over explains any flaw of the copy, but nothing that the ledger has signed.
		hasFailed := err != nil || !r.Clean()
		if hasFailed && !slices.ContainsFunc(r.Findings, Finding.isSigned) {
			if errors.Is(archive.CheckReplaced(ctx, store, b.published.Pointer()), archive.ErrReplaced) {
				r = nil
				return archive.ErrReplaced
			}
		}
		return err
	})
	if errors.Is(err, objstore.ErrSwept) && r != nil && !r.Clean() {
		return r, nil // An error never hides findings. The report has it as Stopped.
	}
	return r, err
}

// Close releases the resources used for reading.
func (b *Bucket) Close() error { return b.ranges.Close() }

// Name implements Source.
func (b *Bucket) Name() string { return b.store.Name() }

// HasBooks reports whether the published ledger has had a book.
func (b *Bucket) HasBooks(context.Context) bool {
	return b.published.State.Setting(accounts.Setting) != ""
}

// Keys returns the signing keys that the archive lists. They are only as trustworthy as the
// archive.
func (b *Bucket) Keys() []string {
	signing, err := sign.Decode(b.published.State.Setting(signingSetting))
	if err != nil {
		return nil
	}
	return keysOf(signing)
}

// Checkpoint implements Source.
func (b *Bucket) Checkpoint(context.Context) (string, error) { return string(b.published.Note), nil }

// KeyChanges implements Source.
func (b *Bucket) KeyChanges(ctx context.Context) ([]string, error) {
	notes, err := keyChangesIn(ctx, b, b.published.State)
	return b.published.KeyChanges(notes), err
}

// Segments implements Copy.
func (b *Bucket) Segments() []Segment { return b.segments }

// Open implements Copy.
func (b *Bucket) Open(_ context.Context, s Segment) (segfile.Source, io.Closer, error) {
	src, err := b.ranges.Open(b.objects[s.File], nil)
	return src, io.NopCloser(nil), err
}

// A wholeObject is the source for a reader that needs every byte of a segment. Such a reader advances
// through the blocks, the index and the leaves at the same time, and the table's own read-ahead
// covers only the blocks. Without this source, each small part of the others costs a request.
type wholeObject struct{ *objstore.Cold }

const wholeObjectChunkBytes = 1 << 20

// ReadAt prefetches the chunk that contains off and the next one, and reads from them.
func (o wholeObject) ReadAt(p []byte, off int64) (int, error) {
	o.Prefetch(off-off%wholeObjectChunkBytes, 2*wholeObjectChunkBytes)
	return o.Cold.ReadAt(p, off)
}

func (b *Bucket) readTile(ctx context.Context, t merkle.Tile) ([]merkle.Hash, error) {
	data := make([]byte, t.Width*merkle.HashSize)
	err := archive.FollowTile(ctx, b.store, t, func(name string) error {
		return objstore.Retry{}.Do(ctx, func(ctx context.Context) error { return objstore.ReadAt(ctx, b.store, name, data, 0) })
	})
	if errors.Is(err, objstore.ErrNotFound) || errors.Is(err, objstore.ErrRange) {
		return nil, corruptionf(objstore.TileName(t), "the tile is missing or truncated")
	}
	if err != nil {
		return nil, err
	}
	hashes := make([]merkle.Hash, t.Width)
	for i := range hashes {
		hashes[i] = merkle.Hash(data[i*merkle.HashSize:])
	}
	return hashes, nil
}
