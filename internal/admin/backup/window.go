package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

const windowRequests = 16

// sendWindow sends the parts of the idempotency window whose names are not in have, which is sorted.
func sendWindow(out *sender, parts [][]byte, have []string) error {
	for _, part := range parts {
		name := archive.WindowPart{SHA256: sha256.Sum256(part)}.Name()
		if _, ok := slices.BinarySearch(have, name); !ok {
			if err := out.writeFile(name, part); err != nil {
				return err
			}
		}
	}
	return nil
}

// findWindowParts records which parts of the published window the store has.
func (t *backupRun) findWindowParts(ctx context.Context) error {
	if t.before == nil || len(t.before.Window.Parts) == 0 {
		return nil
	}
	objects, err := listAll(ctx, t.store, archive.WindowPrefix)
	if err != nil {
		return err
	}
	sizes := make(map[string]int64, len(objects))
	for _, o := range objects {
		sizes[o.Key] = o.Size
	}
	for _, p := range t.before.Window.Parts {
		t.parts[p.Name()] = sizes[p.Name()] == int64(p.Bytes)
		if t.Recheck && t.parts[p.Name()] {
			if _, err := p.Read(ctx, t.store); vfs.IsCorrupt(err) {
				t.parts[p.Name()] = false
			} else if err != nil {
				return err
			}
		}
	}
	return nil
}

// copyWindow receives and uploads the parts of a state's window that the store lacks.
func (t *backupRun) copyWindow(ctx context.Context, in receiver, s *manifest.State) error {
	w, err := archive.ParseWindow(s.Idempotency)
	if err != nil {
		return retryf("the node's manifest: %w", err)
	}
	group, within := errgroup.WithContext(ctx)
	group.SetLimit(windowRequests)
	for _, p := range w.Parts {
		if t.parts[p.Name()] {
			continue
		}
		content, err := in.readFile(p.Name(), uint64(p.Bytes), uint64(p.Bytes))
		if err == nil && sha256.Sum256(content) != p.SHA256 {
			err = retryf("the node's %s does not match its name", p.Name())
		}
		if err != nil {
			return errors.Join(group.Wait(), err)
		}
		group.Go(func() error { return t.putWindowPart(within, p, content) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	for _, p := range w.Parts {
		t.parts[p.Name()] = true
	}
	return nil
}

// putWindowPart uploads a part, and replaces a corrupt object of its name.
func (t *backupRun) putWindowPart(ctx context.Context, p archive.WindowPart, content []byte) error {
	return t.retry.Do(ctx, func(ctx context.Context) error {
		_, err := t.store.Put(ctx, p.Name(), objstore.BytesBody(content), objstore.PutOptions{})
		if !errors.Is(err, objstore.ErrExists) {
			return err
		}
		if _, err = p.Read(ctx, t.store); !vfs.IsCorrupt(err) {
			return err
		}
		if err = t.store.Delete(ctx, p.Name()); err == nil {
			_, err = t.store.Put(ctx, p.Name(), objstore.BytesBody(content), objstore.PutOptions{})
		}
		return err
	})
}

// pruneWindows deletes the window parts that no manifest references, and that are older than the
// published manifest by at least age. Newer parts may be those of a backup in progress.
func pruneWindows(ctx context.Context, store objstore.Store, p *archive.Published, age time.Duration) (freed int64, err error) {
	parts, err := listAll(ctx, store, archive.WindowPrefix)
	if err != nil || len(parts) == 0 {
		return 0, err
	}
	manifests, err := listAll(ctx, store, objstore.ManifestPrefix)
	if err != nil {
		return 0, err
	}
	var cutoff time.Time
	isUsed := make(map[string]bool)
	for _, m := range manifests {
		if _, err := objstore.ParseManifestName(m.Key); err != nil {
			continue
		}
		w, err := readWindowOf(ctx, archive.NewLiveStore(store), m.Key)
		if errors.Is(err, objstore.ErrSwept) {
			continue // A concurrent backup has pruned the manifest.
		}
		if err != nil {
			return 0, err
		}
		for _, part := range w.Parts {
			isUsed[part.Name()] = true
		}
		if m.Key == p.Name {
			cutoff = m.Modified.Add(-age)
		}
	}
	for _, o := range parts {
		if !archive.IsWindowName(o.Key) || isUsed[o.Key] || !o.Modified.Before(cutoff) {
			continue
		}
		if err := store.Delete(ctx, o.Key); err == nil {
			freed += o.Size
		} else if !errors.Is(err, objstore.ErrLocked) {
			return freed, err
		}
	}
	return freed, nil
}

// readWindowOf returns the window of a manifest's object.
func readWindowOf(ctx context.Context, store objstore.Store, name string) (archive.Window, error) {
	b, _, err := objstore.ReadAll(ctx, store, name, ledger.MaxSnapshotBytes)
	if err != nil {
		return archive.Window{}, err
	}
	s, err := manifest.Decode(b)
	if err != nil {
		return archive.Window{}, &vfs.CorruptError{File: store.Name() + "/" + name, Reason: err.Error()}
	}
	return archive.ParseWindow(s.Idempotency)
}

// listAll returns the objects with a prefix.
func listAll(ctx context.Context, store objstore.Store, prefix string) (all []objstore.Object, _ error) {
	for page, err := range objstore.Pages(ctx, store, prefix, "") {
		if err != nil {
			return nil, err
		}
		all = append(all, page.Objects...)
	}
	return all, nil
}
