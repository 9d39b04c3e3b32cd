package archive

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// moveLatest has latest name the state, and the cluster that publishes it as the owner, if latest still is what was read: the
// object with that ETag, or none for version 0. So a cluster that takes the archive over meanwhile is not overtaken.
func (w *publisher) moveLatest(ctx context.Context, now *Latest, etag string) error {
	w.latest.Version, w.latest.Owner = now.Version+1, now.Owner
	if now.Owner.Cluster != w.p.Cluster {
		w.latest.Owner = Owner{Cluster: w.p.Cluster, Since: w.latest.Version}
	}
	b, err := w.latest.encode()
	if err != nil {
		return err
	}
	return w.move(ctx, objstore.LatestName, b, etag)
}

// move replaces a pointer, or makes it when etag is empty. errMoved when it is not what it was when the ETag was read, or
// when an earlier try, whose answer was lost, has done it.
func (w *publisher) move(ctx context.Context, name string, data []byte, etag string) error {
	err := w.retry(ctx, func(ctx context.Context) (err error) {
		if etag == "" {
			_, err = w.store.Put(ctx, name, objstore.BytesBody(data), objstore.PutOptions{})
		} else {
			_, err = w.store.Replace(ctx, name, objstore.BytesBody(data), etag, objstore.PutOptions{})
		}
		return err
	})
	switch {
	case errors.Is(err, objstore.ErrExists), errors.Is(err, objstore.ErrChanged):
		return errMoved
	case err != nil:
		return failed(w.store, "move "+name, err)
	}
	return nil
}
