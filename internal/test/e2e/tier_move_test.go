package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
)

// TestTierMoves moves a cold tier from the node's own directory to a bucket and then to another
// directory, as the command's help describes. All evicted data must be readable from each new
// location.
func TestTierMoves(t *testing.T) {
	store := s3test.Start(t)
	dir, last := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "last")
	url := "s3://" + store.Bucket + "/moved"
	copyTier := func(from, to string) {
		t.Helper()
		if code, out, stderr := run(t, store.Environ(), "scribe", "tier", "copy", from, to); code != 0 {
			t.Fatalf("exit status %d: %s%s", code, out, stderr)
		}
	}
	var values map[string]string
	from := filepath.Join(dir, "cold")
	for _, place := range []struct {
		env []string
		to  string // destination of the copy
	}{
		{env: smallFiles(), to: url},
		{env: append(smallFiles(), s3Env(store, "SCRIBE_TIER_S3_PREFIX=moved")...), to: last},
		{env: append(smallFiles(), "SCRIBE_TIER_DIR="+last)},
	} {
		s := start(t, options{dir: dir, env: place.env})
		if values != nil {
			s.checkValues(values)
		}
		s.fill("on " + filepath.Base(from))
		s.evict()
		if place.to != "" {
			copyTier(from, place.to)
		}
		values = s.fill("since")
		s.evict()
		s.checkValues(values)
		s.stop()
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
	s := start(t, options{dir: dir, env: smallFiles()})
	s.fill("one")
	s.evict()
	s.stop()
	for _, file := range append(globFiles(t, filepath.Join(dir, "cold"), "segments/*.seg"), filepath.Join(dir, "cold", "ledger.json")) {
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
	other := launch(t, options{dir: dir, env: s3Env(store)})
	if code := other.wait(); code != 1 || !strings.Contains(other.log.String(), "scribe tier copy") {
		t.Fatalf("exit status %d\n%s", code, other.log)
	}
}
