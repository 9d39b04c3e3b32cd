package archive

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// updateLatest points the "latest" object at the new state and records the publishing cluster as
// the owner. The update is conditional, so it cannot overwrite a concurrent takeover: the object
// must still match etag, or must not exist if the version is 0.
func (w *publisher) updateLatest(ctx context.Context, now *Latest, etag string) error {
	w.latest.Version, w.latest.Owner = now.Version+1, now.Owner
	if now.Owner.Cluster != w.p.Cluster {
		w.latest.Owner = Owner{Cluster: w.p.Cluster, Since: w.latest.Version}
	}
	b, err := w.latest.encode()
	if err != nil {
		return err
	}
	return w.updatePointer(ctx, objstore.LatestName, b, etag)
}

// updatePointer replaces a pointer, or creates it if etag is empty. It returns errPointerChanged if
// the pointer has changed. The change may come from an earlier attempt whose response was lost.
func (w *publisher) updatePointer(ctx context.Context, name string, data []byte, etag string) error {
	err := w.withRetry(ctx, func(ctx context.Context) (err error) {
		if etag == "" {
			_, err = w.store.Put(ctx, name, objstore.BytesBody(data), objstore.PutOptions{})
		} else {
			_, err = w.store.Replace(ctx, name, objstore.BytesBody(data), etag, objstore.PutOptions{})
		}
		return err
	})
	switch {
	case errors.Is(err, objstore.ErrExists), errors.Is(err, objstore.ErrChanged):
		return errPointerChanged
	case err != nil:
		return storeError(w.store, "move "+name, err)
	}
	return nil
}
