package archive

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

// putCheckpoint stores the checkpoint under its size and returns the stored note. If the object
// already exists, it is kept, so the returned note may be another publisher's, with different
// signatures or none.
func (w *publisher) putCheckpoint(ctx context.Context) ([]byte, error) {
	name := objstore.CheckpointNameAt(w.treeSize())
	err := w.putOnce(ctx, name, w.p.Checkpoint)
	if !errors.Is(err, objstore.ErrChanged) {
		return w.p.Checkpoint, err
	}
	var b []byte
	err = w.withRetry(ctx, func(ctx context.Context) (err error) {
		b, err = readObject(ctx, w.store, name, tlog.MaxCheckpointBytes)
		return err
	})
	if err != nil {
		return nil, err
	}
	c, _, err := tlog.ParseCheckpoint(string(b))
	if err != nil {
		return nil, corruptError(w.store, name, "%v; delete it", err)
	}
	if !w.p.Identity.HasOrigin(c.Origin) || c.Size != w.treeSize() || c.Root != w.root {
		return nil, &ConflictError{Store: w.store.Name(), Object: name, Size: w.treeSize(), Published: c.Root, Own: w.root}
	}
	return b, nil
}

// updateCheckpoint points the checkpoint object at the state's checkpoint. It does nothing if the
// object already holds the same or a newer checkpoint.
func (w *publisher) updateCheckpoint(ctx context.Context) error {
	var b []byte
	var o objstore.Object
	err := w.withRetry(ctx, func(ctx context.Context) (err error) {
		b, o, err = objstore.ReadAll(ctx, w.store, objstore.CheckpointName, tlog.MaxCheckpointBytes)
		return err
	})
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return w.pointAtCheckpoint(ctx, "")
	case err != nil && !isCorruption(err):
		return storeError(w.store, "read "+objstore.CheckpointName, err)
	}
	current, _, perr := tlog.ParseCheckpoint(string(b))
	if err == nil && perr == nil && w.p.Identity.HasOrigin(current.Origin) && current.Size >= w.treeSize() {
		if current.Size == w.treeSize() && current.Root != w.root {
			return &ConflictError{Store: w.store.Name(), Object: objstore.CheckpointName, Size: current.Size, Published: current.Root,
				Own: w.root}
		}
		return nil
	}
	return w.pointAtCheckpoint(ctx, o.ETag)
}

// pointAtCheckpoint copies the note stored under the state's size to the checkpoint pointer.
func (w *publisher) pointAtCheckpoint(ctx context.Context, etag string) (err error) {
	if w.note == nil { // written by an earlier call
		if w.note, err = w.putCheckpoint(ctx); err != nil {
			return err
		}
	}
	return w.updatePointer(ctx, objstore.CheckpointName, w.note, etag)
}
