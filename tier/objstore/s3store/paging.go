package s3store

import (
	"context"
	"fmt"
	"iter"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// maxPages limits the pages that one call follows, in case a server never ends a listing.
const maxPages = 10_000

// errEndlessListing rejects a truncated listing that cannot be continued to its end.
var errEndlessListing = fmt.Errorf("%w: a truncated listing does not advance", objstore.ErrNoStore)

// A marker is the position at which a server continues a listing.
type marker struct{ key, id string }

func newMarker(key, id *string) marker { return marker{aws.ToString(key), aws.ToString(id)} }

// followPages yields the pages of a listing until the last one or an error. Only IsTruncated shows
// whether a page is the last: a server may end a page early, even before its first entry, for example
// after it has skipped many delete markers. fetch requests a page, and advance makes fetch request
// the page that follows the given one.
func followPages[Page any](ctx context.Context, s *Store, prefix string, fetch func(context.Context) (*Page, error),
	advance func(*Page) (next marker, isTruncated bool),
) iter.Seq2[*Page, error] {
	return func(yield func(*Page, error) bool) {
		visited := map[marker]bool{{}: true} // without a marker, the listing would start again
		for range maxPages {
			page, err := send(ctx, s, "list", 0, fetch)
			if !yield(page, err) || err != nil {
				return
			}
			next, isTruncated := advance(page)
			if !isTruncated {
				return
			}
			if visited[next] {
				break
			}
			visited[next] = true
		}
		yield(nil, permanentError("list", prefix, errEndlessListing))
	}
}

// objectPages yields the pages, of up to limit entries, of the objects under prefix that follow the
// key after.
func (s *Store) objectPages(ctx context.Context, prefix, after string, limit int) iter.Seq2[*s3.ListObjectsV2Output, error] {
	in := &s3.ListObjectsV2Input{Bucket: s.bucket(), Prefix: s.fullKey(prefix),
		// With MaxKeys of 1, MinIO returns the object named like the prefix and reports no more.
		MaxKeys: aws.Int32(int32(max(limit, 2)))}
	if after != "" {
		in.StartAfter = s.fullKey(after)
	}
	fetch := func(ctx context.Context) (*s3.ListObjectsV2Output, error) { return s.client.ListObjectsV2(ctx, in) }
	return followPages(ctx, s, prefix, fetch, func(out *s3.ListObjectsV2Output) (marker, bool) {
		in.StartAfter, in.ContinuationToken = nil, out.NextContinuationToken
		return newMarker(in.ContinuationToken, nil), aws.ToBool(out.IsTruncated)
	})
}

// versionPages yields the pages of the versions and delete markers under prefix.
func (s *Store) versionPages(ctx context.Context, prefix string) iter.Seq2[*s3.ListObjectVersionsOutput, error] {
	in := &s3.ListObjectVersionsInput{Bucket: s.bucket(), Prefix: s.fullKey(prefix)}
	fetch := func(ctx context.Context) (*s3.ListObjectVersionsOutput, error) {
		return s.client.ListObjectVersions(ctx, in)
	}
	return followPages(ctx, s, prefix, fetch, func(out *s3.ListObjectVersionsOutput) (marker, bool) {
		in.KeyMarker, in.VersionIdMarker = out.NextKeyMarker, out.NextVersionIdMarker
		return newMarker(in.KeyMarker, in.VersionIdMarker), aws.ToBool(out.IsTruncated)
	})
}

// uploadPages is like objectPages for incomplete uploads.
func (s *Store) uploadPages(ctx context.Context, prefix, after string, limit int) iter.Seq2[*s3.ListMultipartUploadsOutput, error] {
	in := &s3.ListMultipartUploadsInput{Bucket: s.bucket(), Prefix: s.fullKey(prefix), MaxUploads: aws.Int32(int32(limit))}
	if after != "" {
		in.KeyMarker = s.fullKey(after)
	}
	fetch := func(ctx context.Context) (*s3.ListMultipartUploadsOutput, error) {
		return s.client.ListMultipartUploads(ctx, in)
	}
	return followPages(ctx, s, prefix, fetch, func(out *s3.ListMultipartUploadsOutput) (marker, bool) {
		in.KeyMarker, in.UploadIdMarker = out.NextKeyMarker, out.NextUploadIdMarker
		return newMarker(in.KeyMarker, in.UploadIdMarker), aws.ToBool(out.IsTruncated)
	})
}
