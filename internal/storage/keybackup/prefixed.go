package keybackup

import (
	"context"
	"strings"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// prefixed is the part of a store under Prefix.
type prefixed struct{ s objstore.Store }

func (p prefixed) Name() string { return p.s.Name() + "/" + strings.TrimSuffix(Prefix, "/") }

func (p prefixed) Put(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	return p.s.Put(ctx, Prefix+key, body, opts)
}

func (p prefixed) Replace(ctx context.Context, key string, body objstore.Body, ifMatch string, opts objstore.PutOptions,
) (objstore.Object, error) {
	return p.s.Replace(ctx, Prefix+key, body, ifMatch, opts)
}

func (p prefixed) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	return p.s.Get(ctx, Prefix+key, off, n)
}

func (p prefixed) Head(ctx context.Context, key string) (objstore.Object, error) {
	return p.s.Head(ctx, Prefix+key)
}

func (p prefixed) Delete(ctx context.Context, key string) error { return p.s.Delete(ctx, Prefix+key) }

func (p prefixed) List(ctx context.Context, prefix, after string, limit int) (objstore.Page, error) {
	if after != "" {
		after = Prefix + after
	}
	page, err := p.s.List(ctx, Prefix+prefix, after, limit)
	for i := range page.Objects {
		page.Objects[i].Key = strings.TrimPrefix(page.Objects[i].Key, Prefix)
	}
	page.Next = strings.TrimPrefix(page.Next, Prefix)
	return page, err
}

func (p prefixed) Uploads(ctx context.Context, prefix string, after objstore.Upload, limit int) (objstore.UploadPage, error) {
	if after.Key != "" {
		after.Key = Prefix + after.Key
	}
	page, err := p.s.Uploads(ctx, Prefix+prefix, after, limit)
	for i := range page.Uploads {
		page.Uploads[i].Key = strings.TrimPrefix(page.Uploads[i].Key, Prefix)
	}
	return page, err
}

func (p prefixed) AbortUpload(ctx context.Context, u objstore.Upload) error {
	u.Key = Prefix + u.Key
	return p.s.AbortUpload(ctx, u)
}

// Sync implements objstore.Syncer.
func (p prefixed) Sync(ctx context.Context, key string) error {
	return objstore.Sync(ctx, p.s, Prefix+key)
}

// IsVersioned implements objstore.Versioning.
func (p prefixed) IsVersioned(ctx context.Context, key string) (bool, error) {
	if v, ok := p.s.(objstore.Versioning); ok {
		return v.IsVersioned(ctx, Prefix+key)
	}
	return false, nil
}
