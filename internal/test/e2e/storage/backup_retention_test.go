package storage

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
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
	server, s := s3test.Start(t), e2e.Start(t, e2e.Options{})
	setDefaultRetention(t, server)
	place := e2e.TestBucket{URL: "s3://" + server.LockedBucket + "/backup", ReaderEnv: append(server.Environ(), "SCRIBE_ENDPOINT="+s.URL(""))}
	s.Put("first", "1")
	place.WantExit(t, 0, "pruned", "backup", place.URL, "--prune-after", "1ms")
	early := t.TempDir()
	s.CLI(0, "backup", early)
	diverged := e2e.Start(t, e2e.Options{Args: []string{"--restore-from", early}})
	diverged.Put("later", "other")
	for _, value := range []string{"1", "2"} {
		s.Put("later", value)
		place.WantExit(t, 0, "pruned", "backup", place.URL, "--prune-after", "1ms")
	}
	before := listVersions(t, server, server.LockedBucket, "backup/")
	if strings.Contains(before, "scratch/") {
		t.Errorf("pruning has left objects that cannot be deleted: %s", before)
	}
	place.WantExit(t, 1, "a new location", "backup", place.URL, "--take-over", "--endpoint", diverged.URL(""))
	if after := listVersions(t, server, server.LockedBucket, "backup/"); after != before {
		t.Errorf("the rejected take-over changed the backup from\n%s to\n%s", before, after)
	}
	place.WantExit(t, 0, "clean", "fsck", "--bucket", place.URL)
}

func TestMovedKeysLeaveNoVersions(t *testing.T) {
	t.Parallel()
	server, s := s3test.Start(t), e2e.Start(t, e2e.Options{Env: []string{e2e.NewMasterKeyFile(t).Env()}})
	testkit.NoError(t, server.MakeBucket(t.Context(), "later", false))
	place := e2e.TestBucket{URL: "s3://later/backup", ReaderEnv: append(server.Environ(), "SCRIBE_ENDPOINT="+s.URL(""))}
	s.Put("ada", "of ada", "X-Scribe-Subject", "ada")
	s.Put("bob", "of bob", "X-Scribe-Subject", "bob")
	place.RunJSON(t, "backup", place.URL)
	_, err := server.Client().PutBucketVersioning(t.Context(), &s3.PutBucketVersioningInput{Bucket: aws.String("later"),
		VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled}})
	testkit.NoError(t, err)
	s.CLI(0, "erase", "ada", "--yes")
	place.WantExit(t, 1, "--subject-keys-to", "backup", place.URL)
	place.RunJSON(t, "backup", place.URL, "--subject-keys-to", t.TempDir())
	if left := listVersions(t, server, "later", "backup/subject-keys/subjects/"); left != "" {
		t.Errorf("the former place still has %s", left)
	}
}

func TestBackupFailsWhileFormerPlaceHasErasedKey(t *testing.T) {
	t.Parallel()
	server, s := s3test.Start(t), e2e.Start(t, e2e.Options{Env: []string{e2e.NewMasterKeyFile(t).Env()}})
	place := e2e.TestBucket{URL: t.TempDir(), ReaderEnv: append(server.Environ(), "SCRIBE_ENDPOINT="+s.URL(""))}
	s.Put("ada", "of ada", "X-Scribe-Subject", "ada")
	place.RunJSON(t, "backup", place.URL)

	// The keys are now in a bucket that has been locked since.
	keys := filepath.Join(place.URL, "subject-keys")
	setDefaultRetention(t, server)
	names, _ := filepath.Glob(filepath.Join(keys, "subjects/*/*/*"))
	_, err := server.Client().PutObject(t.Context(), &s3.PutObjectInput{Bucket: &server.LockedBucket,
		Key: aws.String("keys" + filepath.ToSlash(strings.TrimPrefix(names[0], keys))), Body: strings.NewReader("key"),
		ChecksumAlgorithm: types.ChecksumAlgorithmSha256}) // a locked bucket requires a checksum
	testkit.NoError(t, err)
	testkit.NoError(t, os.WriteFile(filepath.Join(place.URL, "subject-keys.json"),
		[]byte(`{"format":1,"place":"s3://`+server.LockedBucket+`/keys"}`), 0o600))

	place.WantExit(t, 0, "still has 1", "backup", place.URL, "--subject-keys-to", t.TempDir())
	s.CLI(0, "erase", "ada", "--yes")
	for range 2 {
		place.WantExit(t, 1, "delete every version", "backup", place.URL)
	}
}
