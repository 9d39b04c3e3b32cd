package storage

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestTierMoves moves a cold tier from the node's own directory to a bucket and then to another
// directory, as the command's help describes. All evicted data must be readable from each new
// location.
func TestTierMoves(t *testing.T) {
	t.Parallel()
	store := s3test.Start(t)
	dir, last := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "last")
	url := "s3://" + store.Bucket + "/moved"
	copyTier := func(from, to string) {
		t.Helper()
		if code, out, stderr := e2e.Run(t, store.Environ(), "scribe", "tier", "copy", from, to); code != 0 {
			t.Fatalf("exit status %d: %s%s", code, out, stderr)
		}
	}
	var values map[string]string
	from := filepath.Join(dir, "cold")
	for _, place := range []struct {
		env []string
		to  string // destination of the copy
	}{
		{env: e2e.SmallFiles(), to: url},
		{env: append(e2e.SmallFiles(), e2e.S3Env(store, "SCRIBE_TIER_S3_PREFIX=moved")...), to: last},
		{env: append(e2e.SmallFiles(), "SCRIBE_TIER_DIR="+last)},
	} {
		s := e2e.Start(t, e2e.Options{Dir: dir, Env: place.env})
		if values != nil {
			s.CheckValues(values)
		}
		s.Fill("on " + filepath.Base(from))
		s.Evict()
		if place.to != "" {
			copyTier(from, place.to)
		}
		values = s.Fill("since")
		s.Evict()
		s.CheckValues(values)
		s.Stop()
		if place.to != "" {
			copyTier(from, place.to)
			from = place.to
		}
	}
}

// TestTierCopiedAsFiles uploads the files of a directory store to a bucket with another tool, which
// does not produce valid objects. The node must point to scribe tier copy instead of reporting
// corruption.
func TestTierCopiedAsFiles(t *testing.T) {
	store, dir := s3test.Start(t), filepath.Join(t.TempDir(), "data")
	s := e2e.Start(t, e2e.Options{Dir: dir, Env: e2e.SmallFiles()})
	s.Fill("one")
	s.Evict()
	s.Stop()
	for _, file := range append(e2e.GlobFiles(t, filepath.Join(dir, "cold"), "segments/*.seg"), filepath.Join(dir, "cold", "ledger.json")) {
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		key, err := filepath.Rel(filepath.Join(dir, "cold"), file)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := store.Client().PutObject(t.Context(), &s3.PutObjectInput{Bucket: aws.String(store.Bucket), Key: aws.String(key),
			Body: bytes.NewReader(b)}); err != nil {
			t.Fatal(err)
		}
	}
	other := e2e.Launch(t, e2e.Options{Dir: dir, Env: e2e.S3Env(store)})
	if code := other.Wait(); code != 1 || !strings.Contains(other.Log.String(), "scribe tier copy") {
		t.Fatalf("exit status %d\n%s", code, other.Log)
	}
}
