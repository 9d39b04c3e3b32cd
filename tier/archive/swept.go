package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A cluster's sweep and a backup's prune delete objects that newer publications have superseded. A slow
// reader can therefore miss an object of an intact archive. This file tells that from damage.

// maxPublications limits the publications from which one call of Follow reads.
const maxPublications = 8

// ErrSwept means that a publication was superseded and partly deleted while it was being read. The archive
// is not corrupt.
var ErrSwept = errors.New("archive: a newer publication has replaced the one being read")

// isSweepable reports whether name is of a kind that a sweep or a prune deletes: a segment, a manifest,
// a partial tile or a part of an idempotency window.
func isSweepable(name string) bool {
	_, notSegment := objstore.ParseSegmentName(name)
	_, notManifest := objstore.ParseManifestName(name)
	tile, notTile := objstore.ParseTileName(name)
	isPartialTile := notTile == nil && tile.Width < merkle.TileWidth
	return notSegment == nil || notManifest == nil || isPartialTile || IsWindowName(name)
}

// IsSwept reports whether an object is missing, and the newest publication supersedes it. It reports false
// if it cannot tell.
func IsSwept(ctx context.Context, s objstore.Store, name string) (isSwept bool) {
	if !isSweepable(name) {
		return false
	}

	// After an error, the caller reports the object as it has found it.
	err := new(objstore.Retry).Do(ctx, func(ctx context.Context) error {
		if _, err := s.Head(ctx, name); !errors.Is(err, objstore.ErrNotFound) {
			return err
		}

		// The pointer is read after the object, because the publication precedes the deletion.
		latest, err := ReadLatest(ctx, s)
		if err != nil {
			return err
		}
		isSwept, err = isSuperseded(ctx, s, latest, name)
		return err
	})
	return err == nil && isSwept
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

// ExplainSwept returns an error that wraps ErrSwept if err calls an object of s corrupt, and IsSwept
// excuses that. Otherwise it returns err.
func ExplainSwept(ctx context.Context, s objstore.Store, err error) error {
	corrupt, isCorrupt := errors.AsType[*vfs.CorruptError](err)
	if !isCorrupt {
		return err
	}

	name, isInStore := strings.CutPrefix(corrupt.File, s.Name()+"/")
	if !isInStore || !IsSwept(ctx, s, name) {
		return err
	}
	return sweptError(name)
}

func sweptError(name string) error {
	return fmt.Errorf("%w, and %s has been deleted since; try again, and if that keeps happening, raise "+
		"tier.policy.delete_after", ErrSwept, name)
}

// Follow calls read, which must begin at the newest publication in s. It calls read again whenever that
// fails because an object was swept meanwhile. If that keeps happening, the error wraps ErrSwept.
func Follow(ctx context.Context, s objstore.Store, read func() error) (err error) {
	for range maxPublications {
		err = ExplainSwept(ctx, s, read())
		if !errors.Is(err, ErrSwept) {
			break
		}
	}
	return err
}
