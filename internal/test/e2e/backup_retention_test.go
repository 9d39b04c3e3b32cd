package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// listVersions returns one line for each stored version under a prefix.
func listVersions(t *testing.T, server *s3test.Server, bucket, prefix string) (lines string) {
	t.Helper()
	out, err := server.Client().ListObjectVersions(t.Context(), &s3.ListObjectVersionsInput{Bucket: &bucket, Prefix: &prefix})
	testkit.NoError(t, err)
	for _, v := range out.Versions {
		lines += aws.ToString(v.Key) + " " + aws.ToString(v.VersionId) + "\n"
	}
	return lines
}

func setDefaultRetention(t *testing.T, server *s3test.Server) {
	t.Helper()
	_, err := server.Client().PutObjectLockConfiguration(t.Context(), &s3.PutObjectLockConfigurationInput{Bucket: &server.LockedBucket,
		ObjectLockConfiguration: &types.ObjectLockConfiguration{ObjectLockEnabled: types.ObjectLockEnabledEnabled,
			Rule: &types.ObjectLockRule{DefaultRetention: &types.DefaultRetention{Mode: types.ObjectLockRetentionModeCompliance, Days: aws.Int32(1)}}}})
	testkit.NoError(t, err)
}

func TestBackupUnderDefaultRetention(t *testing.T) {
	t.Parallel()
	server, s := s3test.Start(t), start(t, options{})
	setDefaultRetention(t, server)
	place := testBucket{url: "s3://" + server.LockedBucket + "/backup", readerEnv: append(server.Environ(), "SCRIBE_ENDPOINT="+s.url(""))}
	s.put("first", "1")
	place.wantExit(t, 0, "pruned", "backup", place.url, "--prune-after", "1ms")
	early := t.TempDir()
	s.cli(0, "backup", early)
	diverged := start(t, options{args: []string{"--restore-from", early}})
	diverged.put("later", "other")
	for _, value := range []string{"1", "2"} {
		s.put("later", value)
		place.wantExit(t, 0, "pruned", "backup", place.url, "--prune-after", "1ms")
	}
	before := listVersions(t, server, server.LockedBucket, "backup/")
	if strings.Contains(before, "scratch/") {
		t.Errorf("pruning has left objects that cannot be deleted: %s", before)
	}
	place.wantExit(t, 1, "a new location", "backup", place.url, "--take-over", "--endpoint", diverged.url(""))
	if after := listVersions(t, server, server.LockedBucket, "backup/"); after != before {
		t.Errorf("the rejected take-over changed the backup from\n%s to\n%s", before, after)
	}
	place.wantExit(t, 0, "clean", "fsck", "--bucket", place.url)
}

func TestMovedKeysLeaveNoVersions(t *testing.T) {
	t.Parallel()
	server, s := s3test.Start(t), start(t, options{env: []string{newMasterKeyFile(t).env()}})
	testkit.NoError(t, server.MakeBucket(t.Context(), "later", false))
	place := testBucket{url: "s3://later/backup", readerEnv: append(server.Environ(), "SCRIBE_ENDPOINT="+s.url(""))}
	s.put("ada", "of ada", "X-Scribe-Subject", "ada")
	s.put("bob", "of bob", "X-Scribe-Subject", "bob")
	place.runJSON(t, "backup", place.url)
	_, err := server.Client().PutBucketVersioning(t.Context(), &s3.PutBucketVersioningInput{Bucket: aws.String("later"),
		VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled}})
	testkit.NoError(t, err)
	s.cli(0, "erase", "ada", "--yes")
	place.wantExit(t, 1, "--subject-keys-to", "backup", place.url)
	place.runJSON(t, "backup", place.url, "--subject-keys-to", t.TempDir())
	if left := listVersions(t, server, "later", "backup/subject-keys/subjects/"); left != "" {
		t.Errorf("the former place still has %s", left)
	}
}

func TestBackupFailsWhileFormerPlaceHasErasedKey(t *testing.T) {
	t.Parallel()
	server, s := s3test.Start(t), start(t, options{env: []string{newMasterKeyFile(t).env()}})
	place := testBucket{url: t.TempDir(), readerEnv: append(server.Environ(), "SCRIBE_ENDPOINT="+s.url(""))}
	s.put("ada", "of ada", "X-Scribe-Subject", "ada")
	place.runJSON(t, "backup", place.url)

	// The keys are now in a bucket that has been locked since.
	keys := filepath.Join(place.url, "subject-keys")
	setDefaultRetention(t, server)
	names, _ := filepath.Glob(filepath.Join(keys, "subjects/*/*/*"))
	_, err := server.Client().PutObject(t.Context(), &s3.PutObjectInput{Bucket: &server.LockedBucket,
		Key: aws.String("keys" + filepath.ToSlash(strings.TrimPrefix(names[0], keys))), Body: strings.NewReader("key")})
	testkit.NoError(t, err)
	testkit.NoError(t, os.WriteFile(filepath.Join(place.url, "subject-keys.json"),
		[]byte(`{"format":1,"place":"s3://`+server.LockedBucket+`/keys"}`), 0o600))

	place.wantExit(t, 0, "still has 1", "backup", place.url, "--subject-keys-to", t.TempDir())
	s.cli(0, "erase", "ada", "--yes")
	for range 2 {
		place.wantExit(t, 1, "delete every version", "backup", place.url)
	}
}
