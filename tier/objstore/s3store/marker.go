package s3store

import (
	"context"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// maxMarkers limits the delete markers in one remedy. The next check finds any that remain.
const maxMarkers = 5

// FindMarkers implements [objstore.MarkerFinder].
func (s *Store) FindMarkers(ctx context.Context, key string, size int64) (objstore.Markers, error) {
	// Versions are listed newest first, so the markers that hide the object are complete once its
	// first version appears. The listing is by prefix, and may include other keys.
	var markers []types.DeleteMarkerEntry
	var newest *types.ObjectVersion
	fullKey, pages := *s.fullKey(key), 0
	for out, err := range s.versionPages(ctx, key) {
		if err != nil {
			// Listing versions needs a permission of its own, whereas a HEAD can still reveal the
			// newest marker.
			return s.findCurrentMarker(ctx, key, s.classifyError(ctx, "list versions", key, err))
		}
		for _, m := range out.DeleteMarkers {
			// A marker can be removed only by its version ID. A delete without an ID would add
			// another marker.
			if aws.ToString(m.Key) == fullKey && aws.ToString(m.VersionId) != "" {
				markers = append(markers, m)
			}
		}
		i := slices.IndexFunc(out.Versions, func(v types.ObjectVersion) bool { return aws.ToString(v.Key) == fullKey })
		if i >= 0 {
			newest = &out.Versions[i]
		}
		pages++
		if newest != nil || pages == maxVersionPages {
			break
		}
	}

	// Removing the markers helps only if that exposes a version of the expected size.
	isHidden := slices.ContainsFunc(markers, func(m types.DeleteMarkerEntry) bool { return aws.ToBool(m.IsLatest) })
	if !isHidden || newest == nil || aws.ToInt64(newest.Size) != size {
		return objstore.Markers{}, nil
	}

	// A marker that is older than that version does not hide it.
	var ids []string
	for _, m := range markers {
		isOlder := !aws.ToBool(m.IsLatest) && aws.ToTime(m.LastModified).Before(aws.ToTime(newest.LastModified))
		if !isOlder && len(ids) < maxMarkers {
			ids = append(ids, aws.ToString(m.VersionId))
		}
	}
	return s.describeMarkers(key, ids), nil
}

// findCurrentMarker asks for the object itself, which needs no permission to list versions. It
// returns listErr unless the response names a marker.
func (s *Store) findCurrentMarker(ctx context.Context, key string, listErr error) (objstore.Markers, error) {
	_, err := s.headObject(ctx, key, "")
	if !isDeleteMarker(err) {
		return objstore.Markers{}, listErr
	}
	resp, _ := responseOf(err)
	id := resp.Response.Header.Get("X-Amz-Version-Id")
	if id == "" {
		return objstore.Markers{}, listErr
	}
	return s.describeMarkers(key, []string{id}), nil
}

func (s *Store) describeMarkers(key string, ids []string) objstore.Markers {
	command := "aws s3api delete-object" + formatOption("region", s.opts.Region)
	if s.opts.Endpoint != "" {
		command += formatOption("endpoint-url", s.opts.Endpoint)
	}
	command += formatOption("bucket", s.opts.Bucket) + formatOption("key", *s.fullKey(key))
	var commands []string
	for _, id := range ids {
		commands = append(commands, command+formatOption("version-id", id))
	}
	return objstore.Markers{VersionIDs: ids, Command: strings.Join(commands, " && ")}
}

// formatOption returns a command-line option, after a space, with its value as one shell word.
func formatOption(name, value string) string {
	const safe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/:._-"
	separator := " "
	if strings.HasPrefix(value, "-") {
		separator = "=" // The value would be taken for another option.
	}
	if value == "" || strings.Trim(value, safe) != "" {
		value = "'" + strings.ReplaceAll(value, "'", `'\''`) + "'"
	}
	return " --" + name + separator + value
}
