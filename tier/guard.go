package tier

import (
	"context"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// guardedStore rejects every change to the store unless this cluster owns it. The daemon and the
// scrubber make all their changes through it, so a task that was planned before a takeover cannot
// continue after it.
type guardedStore struct {
	objstore.Store
	host *Host
}

func (g guardedStore) checkOwner(ctx context.Context) error {
	if g.host.Ownership == nil {
		return nil
	}
	return g.host.Ownership.CheckRecent(ctx)
}

func (g guardedStore) Put(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	if err := g.checkOwner(ctx); err != nil {
		return objstore.Object{}, err
	}
	return g.Store.Put(ctx, key, body, opts)
}

func (g guardedStore) Replace(ctx context.Context, key string, body objstore.Body, ifMatch string, opts objstore.PutOptions,
) (objstore.Object, error) {
	if err := g.checkOwner(ctx); err != nil {
		return objstore.Object{}, err
	}
	return g.Store.Replace(ctx, key, body, ifMatch, opts)
}

func (g guardedStore) Delete(ctx context.Context, key string) error {
	if err := g.checkOwner(ctx); err != nil {
		return err
	}
	return g.Store.Delete(ctx, key)
}

func (g guardedStore) AbortUpload(ctx context.Context, u objstore.Upload) error {
	if err := g.checkOwner(ctx); err != nil {
		return err
	}
	return g.Store.AbortUpload(ctx, u)
}
