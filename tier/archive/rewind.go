package archive

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// History is the ledger that is to continue in an archive.
type History struct {
	Cluster string // becomes the archive's owner; may be empty
	Tree    HashReader
	// Boundaries holds the first seq of each of the ledger's segments.
	Boundaries []uint64
}

// CheckContinues returns a *ConflictError unless h can publish after the archive's newest
// publication. It returns nil if nothing is published.
func CheckContinues(ctx context.Context, s objstore.Store, h History) error {
	now, err := ReadLatest(ctx, s)
	if errors.Is(err, ErrNothingPublished) {
		return nil
	}
	if err != nil {
		return err
	}
	return h.checkContinues(ctx, s, &now)
}

func (h *History) checkContinues(ctx context.Context, s objstore.Store, p *Latest) error {
	own, err := h.Tree.RootAt(p.TreeSize)
	if err != nil && !errors.Is(err, merkle.ErrRange) {
		return err
	}
	conflict := &ConflictError{Store: s.Name(), Object: p.Manifest, Size: p.TreeSize, Published: p.Root, Own: own}
	if own != p.Root {
		return conflict
	}
	if p.Owner.Cluster != "" && p.Owner.Cluster == h.Cluster {
		return nil
	}
	state, err := readState(ctx, s, p)
	if err != nil {
		return err
	}
	for _, seq := range h.Boundaries { // see checkCompactions
		if seq < p.TreeSize && !slices.ContainsFunc(state.Segments, func(g manifest.Segment) bool { return g.FirstSeq == seq }) {
			return conflict
		}
	}
	return nil
}

// Rewind discards what another history of the ledger has published, so that h can publish. It
// points "latest" at the newest complete publication that h continues, or deletes "latest" if there
// is none. It then deletes the manifests, checkpoints and tiles that contradict h, but no segment.
// Only an operator's command may call it. It can be repeated after any error.
func Rewind(ctx context.Context, s objstore.Store, h History) error {
	if err := BeginRewind(ctx, s, h.Cluster); err != nil {
		return err
	}
	if err := h.rewind(ctx, s); err != nil {
		return err
	}

	// Under retention, the mark stays until it lapses.
	if err := EndRewind(ctx, s); !errors.Is(err, objstore.ErrLocked) {
		return err
	}
	return nil
}

func (h *History) rewind(ctx context.Context, s objstore.Store) error {
	now, etag, err := readLatest(ctx, s)
	switch {
	case errors.Is(err, ErrNothingPublished):
		err = nil
	case err == nil:
		if err = h.checkContinues(ctx, s, &now); errors.As(err, new(*ConflictError)) || vfs.IsCorrupt(err) {
			now, err = h.rewindLatest(ctx, s, now, etag)
		}
	}
	if err != nil {
		return err
	}
	if err := h.deleteContradictions(ctx, s, now.TreeSize); err != nil {
		return err
	}
	if now.Version == 0 {
		return nil
	}
	p, err := ReadVersion(ctx, s, now)
	if err != nil {
		return err
	}
	w := &publisher{store: s, p: Publication{Identity: p.Identity, State: p.State, Checkpoint: p.Note}, root: now.Root}
	return w.updateCheckpoint(ctx)
}

// rewindLatest replaces now with the newest publication that h continues, and returns that
// publication or the zero Latest.
func (h *History) rewindLatest(ctx context.Context, s objstore.Store, now Latest, etag string) (Latest, error) {
	p, err := h.findContinued(ctx, s, now.LedgerID)
	if err != nil {
		return Latest{}, err
	}
	if p.TreeSize == 0 {
		return Latest{}, s.Delete(ctx, objstore.LatestName)
	}

	p.Version = now.Version + 1
	if h.Cluster != "" {
		p.Owner = Owner{Cluster: h.Cluster, Since: p.Version}
	}
	b, err := p.encode()
	if err != nil {
		return p, err
	}
	_, err = s.Replace(ctx, objstore.LatestName, objstore.BytesBody(b), etag, objstore.PutOptions{})
	return p, err
}

// findContinued returns a pointer without a version to the newest complete publication that h
// continues, or the zero Latest.
func (h *History) findContinued(ctx context.Context, s objstore.Store, ledgerID string) (Latest, error) {
	names, err := listManifests(ctx, s)
	if err != nil {
		return Latest{}, err
	}
	for _, name := range slices.Backward(names) {
		p, err := h.continuedPublication(ctx, s, ledgerID, name)
		if errors.As(err, new(*ConflictError)) || vfs.IsCorrupt(err) || errors.Is(err, objstore.ErrNotFound) {
			continue
		}
		return p, err
	}
	return Latest{}, nil
}

// listManifests returns the names of the store's manifests, in the order of their tree sizes.
func listManifests(ctx context.Context, s objstore.Store) (names []string, _ error) {
	err := forEachObject(ctx, s, objstore.ManifestPrefix, "", func(name string) error {
		if _, err := objstore.ParseManifestName(name); err == nil {
			names = append(names, name)
		}
		return nil
	})
	return names, err
}

// continuedPublication returns the pointer to a manifest, if h continues it and its objects exist.
func (h *History) continuedPublication(ctx context.Context, s objstore.Store, ledgerID, name string) (Latest, error) {
	parsed, err := objstore.ParseManifestName(name)
	if err != nil {
		return Latest{}, corruptError(s, name, "%v", err)
	}
	root, err := h.Tree.RootAt(parsed.TreeSize)
	if errors.Is(err, merkle.ErrRange) {
		return Latest{}, &ConflictError{Store: s.Name(), Object: name, Size: parsed.TreeSize}
	}
	var b []byte
	if err != nil {
		return Latest{}, err
	}
	b, err = readObject(ctx, s, name, maxManifestBytes)
	if err != nil {
		return Latest{}, err
	}
	p := Latest{LedgerID: ledgerID, TreeSize: parsed.TreeSize, Root: root, Manifest: name, ManifestBytes: uint64(len(b)),
		ManifestSHA256: sha256.Sum256(b)}
	if err := h.checkContinues(ctx, s, &p); err != nil {
		return Latest{}, err
	}
	published, err := ReadVersion(ctx, s, p)
	for i := 0; err == nil && i < len(published.State.Segments); i++ {
		_, err = s.Head(ctx, published.State.Segments[i].Object.Name)
	}
	return p, err
}

// deleteContradictions deletes the objects that describe entries beyond size and disagree with h.
func (h *History) deleteContradictions(ctx context.Context, s objstore.Store, size uint64) error {
	deleteUnless := func(name string, limit int64, agrees func([]byte) (bool, error)) error {
		b, _, err := objstore.ReadAll(ctx, s, name, limit)
		isAgreeing := false
		if err == nil {
			isAgreeing, err = agrees(b)
		}
		switch {
		case isAgreeing, errors.Is(err, objstore.ErrNotFound):
			return nil
		case err == nil, isCorruption(err), errors.Is(err, merkle.ErrRange):
			err = s.Delete(ctx, name)
		}
		if err != nil {
			return storeError(s, "discard "+name, err)
		}
		return nil
	}
	err := forEachObject(ctx, s, objstore.ManifestPrefix, objstore.ManifestName(size+1, merkle.Hash{}), func(name string) error {
		return deleteUnless(name, maxManifestBytes, h.hasState)
	})
	if err != nil {
		return err
	}
	deleteCheckpoint := func(name string) error { return deleteUnless(name, tlog.MaxCheckpointBytes, h.hasCheckpoint) }
	if err := deleteCheckpoint(objstore.CheckpointName); err != nil {
		return err
	}
	if err := forEachObject(ctx, s, objstore.CheckpointPrefix, objstore.CheckpointNameAt(size), deleteCheckpoint); err != nil {
		return err
	}
	err = forEachObject(ctx, s, objstore.TilePrefix, "", func(name string) error {
		t, err := objstore.ParseTileName(name)
		if err != nil || t.Width <= merkle.TileWidthAt(t.Level, t.Index, size) {
			return nil
		}
		return deleteUnless(name, merkle.TileWidth*merkle.HashSize, func(b []byte) (bool, error) { return h.hasTile(t, b) })
	})
	if err != nil {
		return err
	}
	return s.Delete(ctx, objstore.TimeName) // the next round publishes a new one
}

func (h *History) hasState(content []byte) (bool, error) {
	state, err := manifest.Decode(content)
	if err != nil {
		return false, nil
	}
	root, err := h.Tree.RootAt(state.TreeSize)
	return err == nil && checkRoot(state, root) == nil, err
}

func (h *History) hasCheckpoint(note []byte) (bool, error) {
	c, _, err := tlog.ParseCheckpoint(string(note))
	if err != nil {
		return false, nil
	}
	root, err := h.Tree.RootAt(c.Size)
	return err == nil && root == c.Root, err
}

func (h *History) hasTile(t merkle.Tile, content []byte) (bool, error) {
	hashes, err := h.Tree.TileHashes(t)
	own := make([]byte, 0, len(content))
	for i := range hashes {
		own = append(own, hashes[i][:]...)
	}
	return err == nil && bytes.Equal(own, content), err
}

// forEachObject calls visit for each object under prefix whose name is greater than after.
func forEachObject(ctx context.Context, s objstore.Store, prefix, after string, visit func(name string) error) error {
	for page, err := range objstore.Pages(ctx, s, prefix, after) {
		if err != nil {
			return storeError(s, "list "+prefix, err)
		}
		for _, o := range page.Objects {
			if err := visit(o.Key); err != nil {
				return err
			}
		}
	}
	return nil
}
