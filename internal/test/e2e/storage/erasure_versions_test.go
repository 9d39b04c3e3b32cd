package storage

import (
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestErasureDestroysEveryVersionOfAKey(t *testing.T) {
	t.Parallel()
	server, bucket := s3test.Start(t), aws.String("keys")
	testkit.NoError(t, server.MakeBucket(t.Context(), *bucket, false))
	s := e2e.Start(t, e2e.Options{Env: append(server.Environ(), e2e.NewMasterKeyFile(t).Env(), "SCRIBE_ERASURE_BACKEND=s3",
		"SCRIBE_ERASURE_S3_BUCKET=keys", "SCRIBE_ERASURE_S3_ENDPOINT="+server.Endpoint, "SCRIBE_ERASURE_S3_PATH_STYLE=true",
		"SCRIBE_ERASURE_S3_REGION="+server.Region, "SCRIBE_ERASURE_S3_ACCESS_KEY_ID="+server.AccessKey,
		"SCRIBE_ERASURE_S3_SECRET_ACCESS_KEY="+server.SecretKey)})
	setVersioning := func(status types.BucketVersioningStatus) {
		_, err := server.Client().PutBucketVersioning(t.Context(), &s3.PutBucketVersioningInput{Bucket: bucket,
			VersioningConfiguration: &types.VersioningConfiguration{Status: status}})
		testkit.NoError(t, err)
	}
	objects, seen := map[string]string{}, map[string]bool{} // the key object of each subject
	write := func(names ...string) {
		for _, name := range names {
			s.Put(name, "data", "X-Scribe-Subject", name)
			out, err := server.Client().ListObjectsV2(t.Context(), &s3.ListObjectsV2Input{Bucket: bucket, Prefix: aws.String("subjects/")})
			testkit.NoError(t, err)
			for _, o := range out.Contents {
				if *o.Size > 0 && !seen[*o.Key] {
					objects[name], seen[*o.Key] = *o.Key, true
				}
			}
		}
	}
	erase := func(names ...string) {
		for _, name := range names {
			s.CLI(0, "erase", name, "--yes")
			if left := listVersions(t, server, *bucket, "subjects/"); strings.Contains(left, objects[name]) {
				t.Errorf("the key %q of %s is among %s", objects[name], name, left)
			}
		}
	}
	write("before", "before-2")
	setVersioning(types.BucketVersioningStatusEnabled)
	write("during", "during-2", "hidden")
	_, err := server.Client().DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: bucket, Key: aws.String(objects["hidden"])})
	testkit.NoError(t, err)
	erase("before", "during", "hidden")
	setVersioning(types.BucketVersioningStatusSuspended)
	write("after")
	erase("before-2", "during-2", "after")
}
