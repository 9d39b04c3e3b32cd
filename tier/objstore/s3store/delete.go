package s3store

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Delete implements objstore.Store. In a versioned bucket it deletes all versions, oldest first, so
// that an older version is never exposed.
func (s *Store) Delete(ctx context.Context, key string) error {
	if err := objstore.CheckKey(key); err != nil {
		return permanentError("delete", key, err)
	}
	head, err := s.headObject(ctx, key, "")
	switch {
	case isDeleteMarker(err):
		return s.deleteVersions(ctx, key, 0) // hidden by a delete marker but still stored
	case mayBeMissing(err):
		_, failure := s.confirmNotFound(ctx, key)
		if errors.Is(failure, objstore.ErrNotFound) || (failure == nil && statusOf(err) == http.StatusNotFound) {
			return nil
		}
		return cmp.Or(failure, s.classifyError(ctx, "delete", key, err))
	case err != nil:
		return s.classifyError(ctx, "delete", key, err)
	case aws.ToString(head.VersionId) != "":
		return s.deleteVersions(ctx, key, 0)
	}
	return s.deleteOne(ctx, key, "")
}

// isDeleteMarker reports whether an error was caused by a delete marker.
func isDeleteMarker(err error) bool {
	resp, status := responseOf(err)
	return status != 0 && resp.Response.Header.Get("X-Amz-Delete-Marker") == "true"
}

// DeleteOldVersions implements [objstore.VersionTrimmer].
func (s *Store) DeleteOldVersions(ctx context.Context, key string) error {
	if isVersioned, err := s.IsVersioned(ctx, key); !isVersioned {
		return err
	}
	return s.deleteVersions(ctx, key, 1)
}

// deleteVersions deletes the versions and delete markers of a key, except its keep newest versions.
// Some servers reject the ID of a version that a concurrent call has just deleted, so it lists the
// versions again after a failure.
func (s *Store) deleteVersions(ctx context.Context, key string, keep int) (err error) {
	const maxPasses = 4
	for range maxPasses {
		err = s.deleteListedVersions(ctx, key, keep)
		wait, _ := objstore.Temporary(err) // another pass would ignore the server's request to wait
		isForbidden := errors.Is(err, objstore.ErrLocked) || errors.Is(err, objstore.ErrAccessDenied)
		if err == nil || ctx.Err() != nil || isForbidden || wait > 0 {
			break
		}
	}
	return err
}

const (
	// maxVersionPages limits the pages of versions that a deletion lists before it deletes them.
	maxVersionPages = 10
	// maxVersionListings limits the listings of one deletion, in case a server never ends them.
	maxVersionListings = 100
	// maxHiddenVersions limits the versions and delete markers that ListHidden searches.
	maxHiddenVersions = 10_000
)

func (s *Store) deleteListedVersions(ctx context.Context, key string, keep int) error {
	for range maxVersionListings {
		pages, isComplete, err := s.listVersions(ctx, key, keep)
		if err != nil {
			return s.classifyError(ctx, "delete", key, err)
		}
		if !isComplete {
			// The current version must stay, or an older one beyond the listing would replace it.
			pages = pages[1:]
		}
		for _, id := range slices.Backward(slices.Concat(pages...)) {
			if err := s.deleteOne(ctx, key, id); err != nil {
				return err
			}
		}
		if isComplete {
			return nil
		}
	}
	return permanentError("delete", key, errors.New("too many versions"))
}

// listVersions returns the first pages of the version IDs of a key, newest first, and reports
// whether those are all. It omits the skip newest versions, and empty pages.
func (s *Store) listVersions(ctx context.Context, key string, skip int) (pages [][]string, isComplete bool, _ error) {
	for out, err := range s.versionPages(ctx, key) {
		if err != nil {
			return nil, false, err
		}
		// Delete markers and versions arrive in separate lists. Treat markers as newer than the
		// versions they hide, so that they are deleted last.
		var page []string
		for _, m := range out.DeleteMarkers {
			if aws.ToString(m.Key) == *s.fullKey(key) {
				page = append(page, aws.ToString(m.VersionId))
			}
		}
		hasKey := len(page) > 0
		for _, v := range out.Versions {
			if aws.ToString(v.Key) != *s.fullKey(key) {
				continue
			}
			hasKey = true
			if skip > 0 {
				skip--
			} else {
				page = append(page, aws.ToString(v.VersionId))
			}
		}
		isPastKey := !hasKey && len(out.Versions)+len(out.DeleteMarkers) > 0 // longer keys follow it
		if isPastKey {
			break
		}
		if len(page) > 0 {
			pages = append(pages, page)
		}
		if len(pages) == maxVersionPages {
			return pages, !aws.ToBool(out.IsTruncated), nil
		}
	}
	return pages, true, nil
}

// ListHidden implements [objstore.HiddenLister]. A server that does not implement versions hides
// nothing.
func (s *Store) ListHidden(ctx context.Context, prefix string) (keys []string, _ error) {
	listed := 0
	for out, err := range s.versionPages(ctx, prefix) {
		if status := statusOf(err); status == http.StatusNotImplemented || status == http.StatusMethodNotAllowed {
			return nil, nil
		} else if err != nil {
			return nil, s.classifyError(ctx, "list versions", prefix, err)
		}
		for _, m := range out.DeleteMarkers {
			if rest, ok := strings.CutPrefix(aws.ToString(m.Key), *s.fullKey(prefix)); ok && aws.ToBool(m.IsLatest) {
				keys = append(keys, prefix+rest)
			}
		}
		listed += len(out.Versions) + len(out.DeleteMarkers)
		if listed > maxHiddenVersions {
			return nil, permanentError("list versions", prefix, errors.New("too many versions"))
		}
	}
	return keys, nil
}

// DeleteHidden implements [objstore.HiddenLister].
func (s *Store) DeleteHidden(ctx context.Context, key string) error {
	return s.deleteVersions(ctx, key, 0)
}

// deleteOne deletes one version, or the object in an unversioned bucket if version is empty.
func (s *Store) deleteOne(ctx context.Context, key, version string) error {
	in := &s3.DeleteObjectInput{Bucket: s.bucket(), Key: s.fullKey(key)}
	if version != "" {
		in.VersionId = aws.String(version)
	}
	out, err := send(ctx, s, "delete", 0, func(ctx context.Context) (*s3.DeleteObjectOutput, error) {
		return s.client.DeleteObject(ctx, in)
	})
	if err == nil && version == "" && aws.ToBool(out.DeleteMarker) && aws.ToString(out.VersionId) != "null" {
		return s.deleteVersions(ctx, key, 0) // the object is older than the bucket's versioning, and is only hidden
	}
	if status := statusOf(err); status == http.StatusForbidden || status == http.StatusBadRequest ||
		status == http.StatusConflict {
		// Servers report a lock with various generic errors, so check the object itself.
		if s.isLocked(ctx, key, version, err) {
			return permanentError("delete", key, objstore.ErrLocked)
		}
	}
	err = s.classifyError(ctx, "delete", key, err)
	if errors.Is(err, objstore.ErrNotFound) {
		return nil
	}
	return err
}

// namesObjectLock reports whether a response blames Object Lock. Some servers do not show a bucket's
// default retention on its objects.
func namesObjectLock(err error) bool {
	var api smithy.APIError
	return errors.As(err, &api) && strings.Contains(strings.ToLower(api.ErrorMessage()), "protected by object lock")
}

// lockSkew is how long after its expiry a retention period can still explain a failed delete. The
// retention may expire between the delete and the query for the lock, and a store's servers may
// have different clocks.
const lockSkew = 15 * time.Minute

// isLocked reports whether retention or a legal hold explains a failed delete. It returns false if
// that cannot be determined.
func (s *Store) isLocked(ctx context.Context, key, version string, failure error) bool {
	out, err := s.headObject(ctx, key, version)
	if err != nil {
		return false
	}
	return (out.ObjectLockRetainUntilDate == nil && namesObjectLock(failure)) ||
		aws.ToTime(out.ObjectLockRetainUntilDate).After(s.storeTime(dateOf(out.ResultMetadata)).Add(-lockSkew)) ||
		out.ObjectLockLegalHoldStatus == types.ObjectLockLegalHoldStatusOn
}

// LockAvailable implements [objstore.Locking]. It reports whether the bucket has Object Lock
// enabled.
func (s *Store) LockAvailable(ctx context.Context) (bool, error) {
	const op = "get object lock configuration"
	out, err := send(ctx, s, op, 0, func(ctx context.Context) (*s3.GetObjectLockConfigurationOutput, error) {
		return s.client.GetObjectLockConfiguration(ctx, &s3.GetObjectLockConfigurationInput{Bucket: s.bucket()})
	})
	var api smithy.APIError
	if errors.As(err, &api) && api.ErrorCode() == "ObjectLockConfigurationNotFoundError" {
		return false, nil
	}
	if err != nil {
		return false, s.classifyError(ctx, op, "", err)
	}
	return out.ObjectLockConfiguration != nil &&
		out.ObjectLockConfiguration.ObjectLockEnabled == types.ObjectLockEnabledEnabled, nil
}

// IsVersioned implements [objstore.Versioning]. It needs no permission on the bucket's settings.
func (s *Store) IsVersioned(ctx context.Context, key string) (bool, error) {
	head, err := s.headObject(ctx, key, "")
	if err != nil {
		return false, s.classifyError(ctx, "head", key, err)
	}
	version := aws.ToString(head.VersionId)
	return version != "" && version != "null", nil
}
