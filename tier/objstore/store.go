package objstore

import (
	"cmp"
	"context"
	"io"
	"iter"
	"time"
)

// Store is an object store: a flat, sorted map from keys to objects. All methods are safe for
// concurrent use. Keys must satisfy [CheckKey]. Every error is an [*Error]. Match its cause with
// errors.Is, and use [Retry] to retry temporary ones.
//
// A call that failed with a temporary error may still have taken effect.
type Store interface {
	// Put atomically creates the object key, reading the body once, sequentially. If the key
	// exists, Put leaves the object unchanged and returns ErrExists, and the caller must compare
	// the two (see [PutSame]). If the content does not match body.SHA256, it returns ErrMismatch
	// and creates nothing. If opts.Instead is set, Put atomically replaces the object with that
	// ETag, and returns ErrChanged if the object is missing or has a different ETag.
	Put(ctx context.Context, key string, body Body, opts PutOptions) (Object, error)

	// Replace atomically creates or overwrites an object of at most [MaxReplaceBytes]. It returns
	// ErrChanged if ifMatch is not empty and differs from the current ETag.
	//
	// Only mutable objects may be replaced: the pointers to the latest manifest and the latest
	// checkpoint, the signed time and the store's owner. Segments, tiles and manifests are written
	// once with Put.
	Replace(ctx context.Context, key string, body Body, ifMatch string, opts PutOptions) (Object, error)

	// Get opens the range [off, off+n) of an object, or everything from off if n is [Rest]. It
	// returns ErrRange if the range is not within the object. The reader returns exactly the
	// requested bytes: a truncated body is an error, and any excess is not read. The caller must
	// close the reader.
	Get(ctx context.Context, key string, off, n int64) (*Reader, error)

	// Head returns an object's attributes.
	Head(ctx context.Context, key string) (Object, error)

	// List returns, in key order, up to limit objects whose keys start with prefix and follow the
	// argument after. limit is capped at [MaxListed], and a limit of 0 means MaxListed. SHA256 and
	// Metadata are not set in the results.
	//
	// Key order is byte order, except that some servers list folder by folder, as if the slash were
	// the smallest byte. A caller may compare keys only where the two orders agree.
	List(ctx context.Context, prefix, after string, limit int) (Page, error)

	// Delete permanently removes an object. A missing object is not an error. It returns ErrLocked
	// if retention forbids the deletion.
	Delete(ctx context.Context, key string) error

	// Uploads returns up to limit incomplete uploads under prefix that follow the argument after,
	// ordered by key and ID. limit is capped at [MaxListed], and a limit of 0 means MaxListed.
	// Uploads in progress are included.
	Uploads(ctx context.Context, prefix string, after Upload, limit int) (UploadPage, error)

	// AbortUpload aborts an upload and frees its parts. A missing upload is not an error.
	AbortUpload(ctx context.Context, u Upload) error

	// Name identifies the store in logs and errors, such as "s3://bucket/prefix", "dir:/path" or
	// "mem".
	Name() string
}

// A Syncer is a Store in which an object can be visible before it is durable, if its Put has not
// returned.
type Syncer interface {
	// Sync makes an existing object durable.
	Sync(ctx context.Context, key string) error
}

// Sync makes an existing object durable. It is for a caller that found the object in the store and
// did not put it.
func Sync(ctx context.Context, s Store, key string) error {
	if syncer, ok := s.(Syncer); ok {
		return syncer.Sync(ctx, key)
	}
	return nil
}

// A Versioning store may keep earlier versions of its objects.
type Versioning interface {
	// IsVersioned reports whether an existing object was stored with a version.
	IsVersioned(ctx context.Context, key string) (bool, error)
}

// A VersionTrimmer can delete the earlier versions that a store keeps of an object.
type VersionTrimmer interface {
	// DeleteOldVersions deletes every version of an existing object except the newest.
	DeleteOldVersions(ctx context.Context, key string) error
}

// A HiddenLister can find the objects that a store still keeps although List omits them.
type HiddenLister interface {
	// ListHidden returns the keys under prefix that a delete marker hides. It fails if the prefix
	// has more than 10,000 versions.
	ListHidden(ctx context.Context, prefix string) ([]string, error)
	// DeleteHidden deletes every version of such a key. Delete may miss them, because some servers
	// report a hidden object like a missing one.
	DeleteHidden(ctx context.Context, key string) error
}

// A MarkerFinder can explain why an object of a versioned bucket is missing.
type MarkerFinder interface {
	// FindMarkers returns the delete markers that hide an object, or the zero value if there are none, or
	// if their removal is known not to expose a version of the given size. It changes nothing.
	FindMarkers(ctx context.Context, key string, size int64) (Markers, error)
}

// Markers describes the delete markers that hide an object.
type Markers struct {
	VersionIDs []string // newest first
	Command    string   // a shell command that removes these markers and no version
}

// Limits common to all stores.
const (
	MaxReplaceBytes = 4 << 20 // largest object that Replace accepts
	MaxListed       = 1000    // objects or uploads per page
)

// Rest, as the length of a Get, reads to the end of the object.
const Rest = -1

// PutOptions holds the options for one object.
type PutOptions struct {
	Metadata Metadata // stored with the object; see [Metadata] for limits
	// Sealed applies the store's configured storage class and retention to the object. Segments are
	// sealed. Mutable pointers and scratch objects are not.
	Sealed bool
	// Instead is the ETag of the object that Put should replace. If it is empty, the key must not
	// exist. Use it only for corrupt objects that nothing depends on yet.
	Instead string
}

// Object holds an object's attributes.
type Object struct {
	Key  string
	Size int64
	// ETag changes whenever the object does. It is opaque and is not a content hash.
	ETag string
	// SHA256 is the content hash given at upload. It is nil for objects not written
	// through this package.
	SHA256   []byte
	Metadata Metadata
	Modified time.Time // by the store's clock
}

// Page is one page of a listing.
type Page struct {
	Objects []Object
	Next    string // value of after for the next page; empty on the last page
}

// Pages yields the pages of a listing until the last one or an error. prefix and after are as for
// Store.List.
func Pages(ctx context.Context, s Store, prefix, after string) iter.Seq2[Page, error] {
	return func(yield func(Page, error) bool) {
		for next := after; ; {
			page, err := s.List(ctx, prefix, next, 0)
			next = page.Next
			if !yield(page, err) || err != nil || next == "" {
				return
			}
		}
	}
}

// Upload identifies an incomplete upload.
type Upload struct {
	Key, ID string
	Started time.Time // by the store's clock
}

// Compare orders uploads by key and then by ID.
func (u Upload) Compare(v Upload) int {
	return cmp.Or(cmp.Compare(u.Key, v.Key), cmp.Compare(u.ID, v.ID))
}

// UploadPage is one page of uploads.
type UploadPage struct {
	Uploads []Upload
	More    bool // if set, pass the last upload as after to get the next page
}

// Reader is the result of a Get: the requested bytes and the object's attributes at the time of the
// response.
type Reader struct {
	io.ReadCloser
	Object Object
	Length int64 // length of the requested range
}
