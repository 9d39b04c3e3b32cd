package archive

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

// putCheckpoint puts the checkpoint under its size, and returns the note that stands there. The first one stays: another publisher's
// may have other signatures, or none.
func (w *publisher) putCheckpoint(ctx context.Context) ([]byte, error) {
	name := objstore.CheckpointNameAt(w.size())
	err := w.putOnce(ctx, name, w.p.Checkpoint)
	if !errors.Is(err, objstore.ErrChanged) {
		return w.p.Checkpoint, err
	}
	var b []byte
	err = w.retry(ctx, func(ctx context.Context) (err error) {
		b, err = readObject(ctx, w.store, name, tlog.MaxCheckpointBytes)
		return err
	})
	if err != nil {
		return nil, err
	}
	c, _, err := tlog.ParseCheckpoint(string(b))
	if err != nil {
		return nil, damaged(w.store, name, "%v; delete it", err)
	}
	if !w.p.Identity.HasOrigin(c.Origin) || c.Size != w.size() || c.Root != w.root {
		return nil, &ConflictError{Store: w.store.Name(), Object: name, Size: w.size(), Published: c.Root, Own: w.root}
	}
	return b, nil
}

// moveCheckpoint has checkpoint be the state's, unless it is, or a newer one.
func (w *publisher) moveCheckpoint(ctx context.Context) error {
	var b []byte
	var o objstore.Object
	err := w.retry(ctx, func(ctx context.Context) (err error) {
		b, o, err = objstore.ReadAll(ctx, w.store, objstore.CheckpointName, tlog.MaxCheckpointBytes)
		return err
	})
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return w.pointAtCheckpoint(ctx, "")
	case err != nil && !isDamage(err):
		return failed(w.store, "read "+objstore.CheckpointName, err)
	}
	now, _, perr := tlog.ParseCheckpoint(string(b))
	if err == nil && perr == nil && w.p.Identity.HasOrigin(now.Origin) && now.Size >= w.size() {
		if now.Size == w.size() && now.Root != w.root {
			return &ConflictError{Store: w.store.Name(), Object: objstore.CheckpointName, Size: now.Size, Published: now.Root,
				Own: w.root}
		}
		return nil
	}
	return w.pointAtCheckpoint(ctx, o.ETag)
}

// pointAtCheckpoint makes the pointer a copy of the note that stands under the state's size.
func (w *publisher) pointAtCheckpoint(ctx context.Context, etag string) (err error) {
	if w.note == nil { // an earlier call has put it
		if w.note, err = w.putCheckpoint(ctx); err != nil {
			return err
		}
	}
	return w.move(ctx, objstore.CheckpointName, w.note, etag)
}
