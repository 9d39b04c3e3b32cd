package archive

import (
	"context"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// Supplant publishes p in place of a publication that p need not continue. It then deletes the
// manifests, checkpoints and tiles that contradict p, but no segment. The archive must already have p's
// history up to the size shared, which is 0 or the result of FindSharedSize.
//
// Unlike Rewind, it moves "latest" directly from the old publication to the new one, so Read finds one
// of the two after any error. Only the tiles that both histories name lag behind the pointer. The caller
// must have called BeginRewind, and must repeat an interrupted call before it calls EndRewind.
func Supplant(ctx context.Context, s objstore.Store, p Publication, shared uint64) error {
	w, err := newPublisher(s, p)
	if err != nil {
		return err
	}
	now, etag, err := readLatest(ctx, s)
	if err != nil && !errors.Is(err, ErrNothingPublished) {
		return err
	}

	if err := w.checkVersion(&now); err != nil {
		return err
	}

	if err := w.putBeside(ctx, &now, shared); err != nil {
		return err
	}
	// The version advances even if the manifest stays, which tells other publishers that objects may be gone.
	err = w.updateLatest(ctx, &now, etag)
	if errors.Is(err, errPointerChanged) {
		return ErrOvertaken
	} else if err != nil {
		return err
	}

	// Nothing references the old history any more, so its names can be reused.
	if err := w.forceCheckpoint(ctx); err != nil {
		return err
	}
	if err := w.overwrite(ctx, objstore.CheckpointName, w.note); err != nil {
		return err
	}
	if err := w.forEachTile(ctx, slices.Values(w.contested), w.overwriteTile); err != nil {
		return err
	}
	h := History{Tree: p.Tree}
	return h.deleteContradictions(ctx, s, shared)
}

// putBeside stores all that Read needs of the new publication, and changes nothing that belongs to the
// publication now. It sets w.contested.
func (w *publisher) putBeside(ctx context.Context, now *Latest, shared uint64) error {
	err := w.forEachTile(ctx, newTiles(shared, w.treeSize()), w.putUncontestedTile)
	if err != nil {
		return err
	}
	// A prune may have deleted the partial tiles of the shared publication.
	err = w.forEachTile(ctx, slices.Values(PartialTiles(w.treeSize())), w.putUncontestedTile)
	if err != nil {
		return err
	}
	if err := w.putOnce(ctx, w.latest.Manifest, w.encoded); err != nil {
		return err
	}

	if now.TreeSize == w.treeSize() && now.Root != w.root {
		// Both checkpoints have the same name, so readCheckpoint takes the new one from the pointer.
		return w.overwrite(ctx, objstore.CheckpointName, w.p.Checkpoint)
	}
	return w.forceCheckpoint(ctx)
}

// putUncontestedTile uploads a tile, or adds it to w.contested if another history has its name.
func (w *publisher) putUncontestedTile(ctx context.Context, t merkle.Tile) error {
	err := w.putTile(ctx, t)
	if !errors.As(err, new(*ConflictError)) {
		return err
	}

	w.contestedMu.Lock()
	defer w.contestedMu.Unlock()
	w.contested = append(w.contested, t)
	return nil
}

func (w *publisher) overwriteTile(ctx context.Context, t merkle.Tile) error {
	content, err := w.encodeTile(t)
	if err != nil {
		return err
	}
	return w.overwrite(ctx, objstore.TileName(t), content)
}

// forceCheckpoint is putCheckpoint, but replaces the checkpoint of another history. It sets w.note.
func (w *publisher) forceCheckpoint(ctx context.Context) (err error) {
	w.note, err = w.putCheckpoint(ctx)
	if !errors.As(err, new(*ConflictError)) && !vfs.IsCorrupt(err) {
		return err
	}

	w.note = w.p.Checkpoint
	return w.overwrite(ctx, objstore.CheckpointNameAt(w.treeSize()), w.note)
}

// overwrite stores an object whether or not it exists.
func (w *publisher) overwrite(ctx context.Context, name string, content []byte) error {
	err := w.withRetry(ctx, func(ctx context.Context) error {
		_, err := w.store.Replace(ctx, name, objstore.BytesBody(content), "", objstore.PutOptions{})
		return err
	})
	if err != nil {
		return storeError(w.store, "replace "+name, err)
	}
	return nil
}

// FindSharedSize returns the size of the newest complete publication that h continues, or 0.
func FindSharedSize(ctx context.Context, s objstore.Store, ledgerID string, h History) (uint64, error) {
	p, err := h.findContinued(ctx, s, ledgerID)
	return p.TreeSize, err
}
