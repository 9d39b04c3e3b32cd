package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A ledger keeps publishing while its archive is read, and a cluster's sweep or a backup's prune then
// deletes the objects that newer publications have superseded. A reader can therefore miss an object
// of an intact archive, or find a pointer that is about to move. This file tells that from
// corruption, and replaced.go does the same for a take-over.
//
// A reader that returns its first error runs under Follow. One that turns errors into findings or
// responses reads through a LiveStore, so that it never sees a swept object as missing.

const (
	// maxPublications limits the publications from which one call of Follow reads.
	maxPublications = 8
	// maxPointerDelay is how long a publication may take from one of its last steps to the next. It
	// allows for retries, and for the difference between the store's clock and the local one.
	maxPointerDelay = 5 * time.Minute
)

// isSweepable reports whether name is of a kind that a sweep or a prune deletes: a segment, a manifest,
// a partial tile or a part of an idempotency window.
func isSweepable(name string) bool {
	_, notSegment := objstore.ParseSegmentName(name)
	_, notManifest := objstore.ParseManifestName(name)
	tile, notTile := objstore.ParseTileName(name)
	isPartialTile := notTile == nil && tile.Width < merkle.TileWidth
	return notSegment == nil || notManifest == nil || isPartialTile || IsWindowName(name)
}

// CheckSwept returns an error that wraps objstore.ErrSwept if an object is missing, and the newest
// publication supersedes it. It returns the store's error if it cannot tell. It returns nil if the
// object exists or is lost.
func CheckSwept(ctx context.Context, s objstore.Store, name string) error {
	if !isSweepable(name) {
		return nil
	}
	return new(objstore.Retry).Do(ctx, func(ctx context.Context) error {
		_, err := s.Head(ctx, name)
		switch {
		case errors.Is(err, objstore.ErrNotFound):
			return checkMissing(ctx, s, name)
		case isCorruption(err):
			return nil
		}
		return err
	})
}

// checkMissing is CheckSwept for an object that was just found missing. The pointer must be read after
// the object, because the publication precedes the deletion.
func checkMissing(ctx context.Context, s objstore.Store, name string) error {
	if !isSweepable(name) {
		return nil
	}

	// The manifest that supersedes the object can be swept in turn.
	var isSwept bool
	err := Follow(ctx, s, func() error {
		latest, err := ReadLatest(ctx, s)
		if err != nil {
			return err
		}
		isSwept, err = isSuperseded(ctx, s, latest, name)
		return err
	})
	switch {
	case vfs.IsCorrupt(err), errors.Is(err, ErrNothingPublished):
		// Only an intact publication excuses an object.
		return nil
	case err != nil:
		return err
	case isSwept:
		return fmt.Errorf("%w, and %s has been deleted since; try again, and if that keeps happening, raise "+
			"tier.policy.delete_after, or --prune-after for a backup", objstore.ErrSwept, name)
	}
	return nil
}

// isSuperseded reports whether a sweep or a prune may delete a sweepable object once latest is published.
func isSuperseded(ctx context.Context, s objstore.Store, latest Latest, name string) (bool, error) {
	if older, err := objstore.ParseManifestName(name); err == nil {
		return older.TreeSize < latest.TreeSize, nil
	}
	if tile, err := objstore.ParseTileName(name); err == nil {
		// A tlog-tiles client may request any partial tile until the full one exists.
		return merkle.TileWidthAt(tile.Level, tile.Index, latest.TreeSize) == merkle.TileWidth, nil
	}

	p, err := ReadWithoutWindow(ctx, s, latest)
	if err != nil {
		return false, err
	}
	if segment, err := objstore.ParseSegmentName(name); err == nil {
		isListed := slices.ContainsFunc(p.State.Segments, func(g manifest.Segment) bool { return g.Object.Name == name })
		// A publication that ends before the segment has no replacement for it.
		return !isListed && segment.LastSeq < latest.TreeSize, nil
	}
	return !slices.ContainsFunc(p.Window.Parts, func(part WindowPart) bool { return part.Name() == name }), nil
}

// ExplainSwept returns the error of CheckSwept if err calls an object of s corrupt, and CheckSwept
// does not confirm that. Otherwise it returns err.
func ExplainSwept(ctx context.Context, s objstore.Store, err error) error {
	corrupt, isCorrupt := errors.AsType[*vfs.CorruptError](err)
	if !isCorrupt {
		return err
	}

	name, isInStore := strings.CutPrefix(corrupt.File, s.Name()+"/")
	if !isInStore {
		return err
	}
	return cmp.Or(CheckSwept(ctx, s, name), err)
}

// Follow calls read, which must begin at the newest publication in s. It calls read again whenever that
// fails because an object was swept meanwhile. If that keeps happening, the error wraps
// objstore.ErrSwept. It does not call read again after ErrReplaced.
func Follow(ctx context.Context, s objstore.Store, read func() error) (err error) {
	for range maxPublications {
		err = ExplainSwept(ctx, s, read())
		if !errors.Is(err, objstore.ErrSwept) || errors.Is(err, ErrReplaced) {
			break
		}
	}
	return err
}

// FollowTile calls read with the name of a tile's object. If that is a partial tile that has been swept,
// it calls read again with the full tile, which begins with the same hashes. A reader therefore keeps
// the tree of its publication, however long it takes.
func FollowTile(ctx context.Context, s objstore.Store, t merkle.Tile, read func(name string) error) error {
	name := objstore.TileName(t)
	err := read(name)
	if errors.Is(err, objstore.ErrNotFound) {
		err = cmp.Or(CheckSwept(ctx, s, name), err)
	}
	if !errors.Is(err, objstore.ErrSwept) || errors.Is(err, ErrReplaced) {
		return err
	}

	t.Width = merkle.TileWidth
	return read(objstore.TileName(t))
}

// A LiveStore is an archive's store, in which Get fails for a swept object with an error that wraps
// objstore.ErrSwept instead of objstore.ErrNotFound. It is safe for concurrent use.
type LiveStore struct {
	objstore.Store
	lastSwept atomic.Pointer[error]
	read      atomic.Pointer[Latest] // nil until SetPublication
}

// NewLiveStore returns a LiveStore that reads s, or s if that is one. The caller still owns s.
func NewLiveStore(s objstore.Store) *LiveStore {
	if live, ok := s.(*LiveStore); ok {
		return live
	}
	return &LiveStore{Store: s}
}

// SetPublication names the publication being read, so that Get returns ErrReplaced for the objects that
// a take-over has discarded with it.
func (s *LiveStore) SetPublication(p *Published) { s.read.Store(new(p.Pointer())) }

// Get implements objstore.Store.
func (s *LiveStore) Get(ctx context.Context, name string, off, n int64) (*objstore.Reader, error) {
	r, err := s.Store.Get(ctx, name, off, n)
	if !errors.Is(err, objstore.ErrNotFound) {
		return r, err
	}

	err = cmp.Or(checkMissing(ctx, s.Store, name), err)
	if read := s.read.Load(); read != nil && isImmutable(name) && !objstore.IsDigestListName(name) {
		err = ExplainReplaced(ctx, s.Store, *read, err)
	}
	if errors.Is(err, objstore.ErrSwept) {
		s.lastSwept.Store(&err)
	}
	return nil, err
}

// LastSwept returns the error of the last Get of a swept object, or nil if there was none.
func (s *LiveStore) LastSwept() error {
	if err := s.lastSwept.Load(); err != nil {
		return *err
	}
	return nil
}

// IsPointerDue reports whether a publication in progress explains why a pointer lags behind the object
// named written. If it reports false, the pointer may have just moved, so the caller must read the
// pointer again before it calls that stale.
func IsPointerDue(ctx context.Context, s objstore.Store, pointer, written string) (bool, error) {
	moved, _, err := modifiedAt(ctx, s, pointer)
	if err != nil || moved.IsZero() {
		return false, err
	}
	modified, _, err := modifiedAt(ctx, s, written)
	if err != nil {
		return false, err
	}

	// A pointer that was written after the object, and still lags, was restored from an old copy.
	wasWrittenLater := moved.After(modified)
	return !wasWrittenLater && time.Since(modified) < maxPointerDelay, nil
}

// IsFirstPublicationDue reports whether the archive's first publication is in progress, which explains
// why a pointer is missing. If it reports false, that publication may have just completed, so the caller
// must read the pointer again before it calls that lost.
func IsFirstPublicationDue(ctx context.Context, s objstore.Store) (bool, error) {
	// This pointer is written last, so an archive that has it has had both.
	_, hasCompleted, err := modifiedAt(ctx, s, objstore.CheckpointName)
	if err != nil || hasCompleted {
		return false, err
	}

	// No sweep deletes a checkpoint, so the first one is as old as the first publication.
	var page objstore.Page
	err = new(objstore.Retry).Do(ctx, func(ctx context.Context) (err error) {
		page, err = s.List(ctx, objstore.CheckpointPrefix, "", 1)
		return err
	})
	if err != nil {
		return false, storeError(s, "list "+objstore.CheckpointPrefix, err)
	}
	return len(page.Objects) > 0 && time.Since(page.Objects[0].Modified) < maxPointerDelay, nil
}

// modifiedAt returns when an object was written, and whether it exists. The time is zero if the object is
// missing or corrupt.
func modifiedAt(ctx context.Context, s objstore.Store, name string) (_ time.Time, exists bool, _ error) {
	var o objstore.Object
	err := new(objstore.Retry).Do(ctx, func(ctx context.Context) (err error) {
		o, err = s.Head(ctx, name)
		return err
	})
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return time.Time{}, false, nil
	case isCorruption(err):
		return time.Time{}, true, nil
	case err != nil:
		return time.Time{}, false, storeError(s, "look for "+name, err)
	}
	return o.Modified, true, nil
}
