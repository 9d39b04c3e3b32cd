package s3store

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// errUnordered rejects a listing whose next page could skip objects.
var errUnordered = errors.New("the store does not list objects in order; with SeaweedFS, use a bucket without versioning and Object Lock")

// List implements objstore.Store. It skips objects whose names are not keys (see
// [objstore.IsListable]), since no Store can have written them.
func (s *Store) List(ctx context.Context, prefix, after string, limit int) (objstore.Page, error) {
	if err := objstore.CheckPrefix(prefix); err != nil {
		return objstore.Page{}, permanentError("list", prefix, err)
	}
	for {
		page, err := s.listPage(ctx, prefix, after, objstore.PageLimit(limit))
		if err != nil {
			return objstore.Page{}, s.classifyError(ctx, "list", prefix, err)
		}
		if len(page.Objects) > 0 || page.Next == "" {
			return page, nil
		}
		after = page.Next // the page had only foreign names
	}
}

// listPage returns the first page that has a key to continue from, or that ends the listing.
func (s *Store) listPage(ctx context.Context, prefix, after string, limit int) (objstore.Page, error) {
	for out, err := range s.objectPages(ctx, prefix, after, limit) {
		if err != nil {
			return objstore.Page{}, err
		}
		page, err := s.parsePage(out, prefix, after, limit)
		hasAdvanced := page.Next != "" && page.Next != after
		if err != nil || hasAdvanced || !aws.ToBool(out.IsTruncated) {
			return page, err
		}
	}
	return objstore.Page{}, nil
}

// parsePage checks and converts a response. If it is truncated and has no keys, Next equals after.
func (s *Store) parsePage(out *s3.ListObjectsV2Output, prefix, after string, limit int) (objstore.Page, error) {
	if out.Name == nil && out.KeyCount == nil && out.MaxKeys == nil {
		return objstore.Page{}, permanentError("list", prefix, objstore.ErrNoStore) // a 200 that is not a listing
	}

	// The next page starts after the last key, so it could skip objects unless the keys ascend.
	// Some servers list folder by folder, so either order is accepted if the whole page follows it.
	var page objstore.Page
	last, isByBytes, isByFolders := after, true, true
	for _, o := range out.Contents {
		key, ours := strings.CutPrefix(aws.ToString(o.Key), s.prefix)
		if ours && key == "" {
			continue // the prefix itself; web consoles create an empty object for a folder
		}
		isByBytes = isByBytes && key > last
		isByFolders = isByFolders && slices.Compare(strings.Split(key, "/"), strings.Split(last, "/")) > 0
		if !ours || !strings.HasPrefix(key, prefix) { // the server ignores the prefix
			return objstore.Page{}, permanentError("list", prefix, objstore.ErrNoStore)
		} else if !isByBytes && !isByFolders {
			return objstore.Page{}, permanentError("list", prefix, errUnordered)
		}
		last = key
		if objstore.IsListable(key) {
			page.Objects = append(page.Objects, s.newObject(key, aws.ToInt64(o.Size), o.ETag, o.LastModified, nil))
		}
	}

	// If the server has returned more than limit objects, the surplus is left to the next page.
	// Otherwise the next page starts after the last key, even one that is not listable, so that a
	// page of such keys still advances the listing.
	if len(page.Objects) > limit {
		page.Objects = page.Objects[:limit]
		page.Next = page.Objects[limit-1].Key
	} else if aws.ToBool(out.IsTruncated) {
		page.Next = last
	}
	return page, nil
}

// explainDenial returns ErrNotFound in place of a denied read if a listing shows that the key does
// not exist. A server reports a missing key as denied unless the caller may list the whole bucket.
func (s *Store) explainDenial(ctx context.Context, key string, denial error) error {
	page, err := s.listPage(ctx, key, "", 1)
	if err == nil && (len(page.Objects) == 0 || page.Objects[0].Key != key) {
		return replaceCause(denial, objstore.ErrAccessDenied, objstore.ErrNotFound)
	}
	err = s.classifyError(ctx, "list", key, err)
	if _, again := objstore.Temporary(err); again {
		return err
	}
	return denial
}

// Uploads implements objstore.Store. Servers differ in how they order the uploads of one key, and
// that order changes as parts arrive. Some servers also reject a marker that points between two
// uploads of one key. Uploads therefore paginates by key. If a page ends within a key, it lists all
// of that key's uploads and sorts them by ID.
func (s *Store) Uploads(ctx context.Context, prefix string, after objstore.Upload, limit int) (objstore.UploadPage, error) {
	if err := objstore.CheckPrefix(prefix); err != nil {
		return objstore.UploadPage{}, permanentError("list uploads", prefix, err)
	}
	page, err := s.listUploads(ctx, prefix, after, objstore.PageLimit(limit))
	if err != nil {
		return objstore.UploadPage{}, s.classifyError(ctx, "list uploads", prefix, err)
	}
	return page, nil
}

func (s *Store) listUploads(ctx context.Context, prefix string, after objstore.Upload, limit int) (objstore.UploadPage, error) {
	var page objstore.UploadPage
	if after.ID != "" && strings.HasPrefix(after.Key, prefix) {
		same, err := s.uploadsOf(ctx, after.Key)
		if err != nil {
			return page, err
		}
		page.Uploads = slices.DeleteFunc(same, func(u objstore.Upload) bool { return u.ID <= after.ID })
	}
	page.More = len(page.Uploads) >= limit // the page is full; the next call finds any others
	if !page.More {
		next, err := s.uploadsPage(ctx, prefix, after.Key, limit)
		if err != nil {
			return page, err
		}
		page.More = next.More
		if page.More {
			last := next.Uploads[len(next.Uploads)-1].Key
			same, err := s.uploadsOf(ctx, last)
			if err != nil {
				return page, err
			}
			next.Uploads = slices.DeleteFunc(next.Uploads, func(u objstore.Upload) bool { return u.Key == last })
			next.Uploads = append(next.Uploads, same...)
		}
		slices.SortFunc(next.Uploads, objstore.Upload.Compare)
		page.Uploads = append(page.Uploads, next.Uploads...)
	}
	if len(page.Uploads) > limit {
		page.Uploads, page.More = page.Uploads[:limit], true
	}
	return page, nil
}

// uploadsOf lists up to one full page of a key's uploads, sorted by ID.
func (s *Store) uploadsOf(ctx context.Context, key string) ([]objstore.Upload, error) {
	page, err := s.uploadsPage(ctx, key, "", objstore.MaxListed)
	same := slices.DeleteFunc(page.Uploads, func(u objstore.Upload) bool { return u.Key != key })
	slices.SortFunc(same, objstore.Upload.Compare)
	return same, err
}

// uploadsPage lists the uploads under prefix that follow afterKey, until it has at least limit.
func (s *Store) uploadsPage(ctx context.Context, prefix, afterKey string, limit int) (objstore.UploadPage, error) {
	var page objstore.UploadPage
	hasEntries := false
	for out, err := range s.uploadPages(ctx, prefix, afterKey, limit) {
		if hasEntries && errors.Is(err, errEndlessListing) {
			break // MinIO ignores the marker, so its first page is all that it shows
		}
		if err != nil {
			return objstore.UploadPage{}, err
		}
		hasEntries = len(out.Uploads) > 0
		for _, u := range out.Uploads {
			key, ours := strings.CutPrefix(aws.ToString(u.Key), s.prefix)
			if !ours || !strings.HasPrefix(key, prefix) {
				return objstore.UploadPage{}, permanentError("list uploads", prefix, objstore.ErrNoStore)
			}
			upload := objstore.Upload{Key: key, ID: aws.ToString(u.UploadId), Started: aws.ToTime(u.Initiated)}
			isRepeated := key <= afterKey || slices.ContainsFunc(page.Uploads, func(v objstore.Upload) bool {
				return v.Compare(upload) == 0
			})
			if objstore.CheckKey(key) == nil && !isRepeated {
				page.Uploads = append(page.Uploads, upload)
			}
		}
		page.More = aws.ToBool(out.IsTruncated) && len(page.Uploads) > 0
		if len(page.Uploads) >= limit {
			break
		}
	}
	return page, nil
}

// AbortUpload implements objstore.Store.
func (s *Store) AbortUpload(ctx context.Context, u objstore.Upload) error {
	if err := cmp.Or(objstore.CheckKey(u.Key), checkUploadID(u.ID)); err != nil {
		return permanentError("abort upload", u.Key, err)
	}
	in := &s3.AbortMultipartUploadInput{Bucket: s.bucket(), Key: s.fullKey(u.Key), UploadId: aws.String(u.ID)}
	_, err := send(ctx, s, "abort upload", 0, func(ctx context.Context) (*s3.AbortMultipartUploadOutput, error) {
		return s.client.AbortMultipartUpload(ctx, in)
	})
	err = s.classifyError(ctx, "abort upload", u.Key, err)
	if errors.Is(err, objstore.ErrNotFound) {
		return nil
	}
	return err
}

func checkUploadID(id string) error {
	if id == "" {
		return invalidOptionf("the upload ID is empty")
	}
	return nil
}
