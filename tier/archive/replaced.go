package archive

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A take-over discards publications, and writes other tiles and checkpoints under the same names. Unlike
// after a sweep, a missing object's name therefore does not show what has happened, and an object that
// exists can be wrong. A reader asks instead whether its publication is still part of the archive. It
// does not continue from the new history, which would give another result.

// rewindName is the object that exists while a take-over discards a history. Until the
// take-over ends, the archive has objects of both histories, which looks like corruption.
const rewindName = objstore.ScratchPrefix + "rewind"

// ErrReplaced means that a take-over has discarded the publication being read, or is discarding
// publications. It wraps objstore.ErrSwept.
var ErrReplaced = fmt.Errorf("%w, which replaces its history in a take-over; try again once that has finished", objstore.ErrSwept)

// replacedSourceError is ErrReplaced for Copy, whose target may have objects of the discarded history.
type replacedSourceError struct{}

func (replacedSourceError) Unwrap() error { return ErrReplaced }

func (replacedSourceError) Error() string {
	return objstore.ErrSwept.Error() + ", which replaces its history in a take-over; once that has finished, try again with a new target"
}

// maxRunBytes limits the name of a run in the object rewindName.
const maxRunBytes = 256

// BeginRewind tells readers that the named run is about to discard publications. Without EndRewind,
// that lapses after maxPointerDelay.
func BeginRewind(ctx context.Context, s objstore.Store, run string) error {
	_, err := s.Replace(ctx, rewindName, objstore.BytesBody([]byte(run)), "", objstore.PutOptions{})
	return err
}

// ReadRewind returns the run that has called BeginRewind last, or objstore.ErrNotFound after EndRewind.
func ReadRewind(ctx context.Context, s objstore.Store) (run string, _ error) {
	content, _, err := objstore.ReadAll(ctx, s, rewindName, maxRunBytes)
	return string(content), err
}

// EndRewind reverts BeginRewind, also that of an interrupted process, once the new history is published.
func EndRewind(ctx context.Context, s objstore.Store) error {
	return s.Delete(ctx, rewindName)
}

// HasUnfinishedRewind reports whether BeginRewind has been called without EndRewind, however long ago.
func HasUnfinishedRewind(ctx context.Context, s objstore.Store) (bool, error) {
	_, exists, err := modifiedAt(ctx, s, rewindName)
	return exists, err
}

// CheckReplaced returns ErrReplaced if a take-over is in progress, or has discarded the publication
// read, which may be zero. It returns the store's error if it cannot tell.
func CheckReplaced(ctx context.Context, s objstore.Store, read Latest) error {
	var isGone bool
	err := new(objstore.Retry).Do(ctx, func(ctx context.Context) (err error) {
		isGone, err = isReplaced(ctx, s, read)
		return err
	})
	if isGone {
		return ErrReplaced
	}
	return err
}

// ExplainReplaced returns ErrReplaced if a read of a publication has failed with err, and CheckReplaced
// finds a take-over. Otherwise it returns err.
func ExplainReplaced(ctx context.Context, s objstore.Store, read Latest, err error) error {
	_, isTemporary := objstore.Temporary(err)
	if err == nil || isTemporary {
		return err // More requests to a failing store would only delay the error.
	}
	if errors.Is(CheckReplaced(ctx, s, read), ErrReplaced) {
		return ErrReplaced
	}
	return err
}

func isReplaced(ctx context.Context, s objstore.Store, read Latest) (bool, error) {
	// The marker is read first. A take-over that has removed it has already moved the pointer.
	marker, err := s.Head(ctx, rewindName)
	isMarked := err == nil
	if !isMarked && !errors.Is(err, objstore.ErrNotFound) && !isCorruption(err) {
		return false, storeError(s, "look for "+rewindName, err)
	}
	if isMarked && time.Since(marker.Modified) < maxPointerDelay {
		return true, nil
	}
	if read.Version == 0 {
		return false, nil
	}

	now, err := ReadLatest(ctx, s)
	switch {
	case errors.Is(err, ErrNothingPublished):
		// A take-over deletes the pointer if the histories share no publication.
		return isMarked, nil
	case vfs.IsCorrupt(err):
		// Only an intact publication excuses a failure.
		return false, nil
	case err != nil:
		return false, err
	case now.Manifest == read.Manifest:
		return false, nil
	case now.TreeSize < read.TreeSize:
		return true, nil
	case now.TreeSize == read.TreeSize:
		// No sweep deletes a manifest of the published size.
		return isDiscarded(ctx, s, read.Manifest, now.Manifest)
	}

	// No sweep deletes a checkpoint, so the archive still has this one unless its history has changed.
	name := objstore.CheckpointNameAt(read.TreeSize)
	note, _, err := objstore.ReadAll(ctx, s, name, tlog.MaxCheckpointBytes)
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return isDiscarded(ctx, s, name, objstore.CheckpointNameAt(now.TreeSize))
	case isCorruption(err):
		return false, nil
	case err != nil:
		return false, storeError(s, "read "+name, err)
	}
	c, _, err := tlog.ParseCheckpoint(string(note))
	return err == nil && c.Root != read.Root, nil
}

// isDiscarded reports whether the object old is missing, and its successor exists. An archive that lacks
// both has lost them.
func isDiscarded(ctx context.Context, s objstore.Store, old, successor string) (bool, error) {
	_, hasOld, err := modifiedAt(ctx, s, old)
	if err != nil || hasOld {
		return false, err
	}
	_, hasSuccessor, err := modifiedAt(ctx, s, successor)
	return hasSuccessor, err
}

// Pointer returns the fields of latest that identify p to CheckReplaced.
func (p *Published) Pointer() Latest {
	return Latest{Version: p.Version, TreeSize: p.Checkpoint.Size, Root: p.Checkpoint.Root, Manifest: p.Name}
}
